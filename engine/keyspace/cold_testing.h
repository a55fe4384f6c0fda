#pragma once
// For tests: a ColdStore in memory, with its mover.

#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>

#include "engine/keyspace/cold_mover.h"
#include "engine/tier/testing.h"

namespace norn {

// A record that cannot be read throws std::runtime_error.
struct TestColdStore {
  static constexpr uint64_t kSizeBytes = uint64_t{128} << 20;
  static constexpr size_t kBlockBytes = size_t{64} * 1024;

  TestColdStore(const ColdCodec& codec, uint64_t hash_seed, uint64_t size_bytes = kSizeBytes)
      : store(
            nullptr, size_bytes,
            [](std::string_view why) { throw std::runtime_error(std::string(why)); }, codec,
            hash_seed),
        mover(store) {
    auto made = std::make_unique<tier::MemoryBlockFile>();
    file = made.get();
    store.file().Attach(std::move(made));
  }

  // Runs one whole pass, or until a write fails.
  absl::Status Pass(MoverDataset& dataset, MoverPass::Takes takes) {
    MoverDataset* const datasets[] = {&dataset};
    absl::Status status;
    for (MoverPass pass{.takes = takes}; !pass.ended && status.ok();)
      status = mover.MoveSome(datasets, pass, kBlockBytes);
    return status;
  }
  void MoveAll(std::span<Keyspace* const> keyspaces) {
    MoverDataset dataset(keyspaces);
    CHECK(Pass(dataset, MoverPass::Takes::kAll).ok());
  }

  ColdStore store;
  ColdMover mover;
  tier::MemoryBlockFile* file = nullptr;
};

}  // namespace norn
