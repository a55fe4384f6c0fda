#include "engine/exec/partition/copies/copy_versions.h"

#include <utility>
#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {

CopyVersions::Stamp CopyVersions::StampOf(const Key& key, env::Executor& executor) {
  if (std::exchange(executor_, &executor) == nullptr) writes_.Open(*this);
  const size_t word = WordOf(key);
  stamped_[word] = true;
  return {.word = &words_[word], .version = words_[word].bits};
}

void CopyVersions::BeforeWrite(DbIndex /*db*/, const Key& key, const Entry* before) {
  if (NORN_PLANTED("stale-copy")) return;
  if (before != nullptr && before->IsString()) Advance(WordOf(key));
}

void CopyVersions::BeforeAll() {
  for (size_t word = 0; word < kWords; ++word) Advance(word);
}

void CopyVersions::Advance(size_t word) {
  if (!stamped_[word]) return;
  stamped_[word] = false;
  const uint64_t version = words_[word].bits;
  const uint64_t found = executor_->CompareAndSwap(&words_[word], version, version + 1);
  CHECK(found == version);  // C2: only the holder of the lock invalidates
}

void CopyVersions::StopListening() {
  BeforeAll();
  writes_.Close(*this);
  executor_ = nullptr;
}

}  // namespace norn
