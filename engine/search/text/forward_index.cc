#include "engine/search/text/forward_index.h"

#include <algorithm>
#include <utility>

#include "engine/base/allocation.h"
#include "engine/base/check.h"

namespace norn::search::text {
namespace {

constexpr size_t kPageGroupsFreedAtOnce = 32;

size_t BytesOfUnits(size_t units) {
  return units == 0 ? 0 : AllocationBytes(units * sizeof(uint16_t));
}

}  // namespace

void ForwardIndex::Set(DocId doc, std::span<const FormId> words) {
  Page& page = pages_.Add(doc / kPageDocs);
  const size_t at = doc % kPageDocs;
  size_t size = 0;
  for (const FormId form : words) size += form + 1 < kLongCode ? 1 : 2;
  const uint16_t* const old_units = page.units.get();
  const uint32_t old_end = page.ends[at];
  const size_t total = page.Begin(at) + size + (page.ends.back() - old_end);
  CHECK(total <= UINT32_MAX);

  std::unique_ptr<uint16_t[]> units(total == 0 ? nullptr : new uint16_t[total]);
  uint16_t* out = std::copy_n(old_units, page.Begin(at), units.get());
  for (const FormId form : words) {
    const uint32_t code = form + 1;
    if (code >= kLongCode) *out++ = static_cast<uint16_t>(kLongCode + (code >> 16));
    *out++ = static_cast<uint16_t>(code);
  }
  std::copy(old_units + old_end, old_units + page.ends.back(), out);

  unit_bytes_ += BytesOfUnits(total) - BytesOfUnits(page.ends.back());
  const auto new_end = static_cast<uint32_t>(page.Begin(at) + size);
  for (size_t i = at; i < kPageDocs; ++i) page.ends[i] += new_end - old_end;
  page.units = std::move(units);
  if (total == 0) pages_.Erase(doc / kPageDocs);
}

ForwardIndex::Record ForwardIndex::Of(DocId doc) const {
  if (!pages_.Has(doc / kPageDocs)) return Record({});
  const Page& page = pages_[doc / kPageDocs];
  const size_t at = doc % kPageDocs;
  return Record({page.units.get() + page.Begin(at), page.units.get() + page.ends[at]});
}

bool ForwardIndex::FreeSome() { return pages_.FreeSome(kPageGroupsFreedAtOnce); }

void ForwardIndex::Move(uint32_t number, Mover& mover) {
  if (Page* const page = pages_.Move(number, mover)) mover.Move(page->units, page->ends.back());
}

}  // namespace norn::search::text
