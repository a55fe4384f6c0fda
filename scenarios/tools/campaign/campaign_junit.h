#pragma once
// A campaign as JUnit XML, which every CI service shows: a suite for each story, a test case for each of its checks. The names stay the
// same from run to run, so that a service can tell since when one fails.

#include <string>
#include <string_view>

#include "scenarios/tools/campaign/campaign_summary.h"

namespace norn::scenarios {

std::string CampaignJunit(const CampaignSummary& summary, const CampaignSession& session);

// Text for an element or an attribute.
std::string XmlText(std::string_view text);

}  // namespace norn::scenarios
