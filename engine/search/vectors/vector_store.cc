#include "engine/search/vectors/vector_store.h"

#include <algorithm>
#include <cstring>

#include "engine/base/check.h"

namespace norn::search {
namespace {

constexpr size_t kChunkBytes = 64 * 1024;
constexpr size_t kRecordAlignment = 32;
constexpr size_t kChunksFreedAtOnce = 16;
constexpr size_t kRecordPagesFreedAtOnce = 2048;

}  // namespace

VectorStore::VectorStore(const VectorSpace& space, size_t links_max)
    : space_(space),
      normalizes_(space.metric() == Metric::kCosine && !space.is_compact()),
      record_bytes_((space.stored_bytes() + sizeof(Header) + (1 + links_max) * sizeof(uint32_t) +
                     kRecordAlignment - 1) /
                    kRecordAlignment * kRecordAlignment),
      per_chunk_(std::max<size_t>(1, kChunkBytes / record_bytes_)) {}

char* VectorStore::Add(DocId doc, std::string_view stored, uint32_t level) {
  CHECK(Find(doc) == nullptr);
  if (size_ == chunks_.size() * per_chunk_) {
    const size_t lines = (per_chunk_ * record_bytes_ + sizeof(Line) - 1) / sizeof(Line);
    chunks_.push_back(std::make_unique_for_overwrite<Line[]>(lines));
  }
  doc_limit_ = std::max(doc_limit_, size_t{doc} + 1);
  char* const record = records_.Add(doc) = At(size_++);
  const float inverse_norm = space_.Ref(stored).inverse_norm;
  std::memcpy(record, stored.data(), stored.size());
  HeaderOf(record) = {inverse_norm, doc, level};
  *LinksOf(record) = 0;
  return record;
}

void VectorStore::Erase(DocId doc) {
  char* const hole = Find(doc);
  CHECK(hole != nullptr);
  char* const last = At(--size_);
  if (last != hole) {  // I1
    std::memcpy(hole, last, record_bytes_);
    records_[HeaderOf(hole).doc] = hole;
  }
  records_.Erase(doc);
  if (size_ == 0) doc_limit_ = 0;
  if (size_ % per_chunk_ == 0) TrimTo(chunks_, size_ / per_chunk_);
}

bool VectorStore::FreeSome() {
  if (!records_.FreeSome(kRecordPagesFreedAtOnce)) return false;
  size_ = 0;
  chunks_.resize(chunks_.size() - std::min(chunks_.size(), kChunksFreedAtOnce));
  return chunks_.empty();
}

}  // namespace norn::search
