#pragma once
// The steps of FindFailovers that say which lines belong together. They conclude nothing that a line does not state.

#include "scenarios/tools/explain/case_book.h"

namespace norn::scenarios::inference {

// Sorts the events into cases, one for each time that a primary was missed or replaced. A primary may fail, return and fail again, and
// any line may be missing. So a case ends at the first sign that its primary is back.
void SortIntoCases(CaseBook& book);

// Joins the cases that are of one failure, though no line names the primary in all of them, and adds the failures without a verdict.
void JoinCases(CaseBook& book);

// Adds the replicas that did nothing, and notes when the case is first known.
void CompleteCase(const CaseBook& book, FailoverCase& one);

}  // namespace norn::scenarios::inference
