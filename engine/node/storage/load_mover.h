#pragma once
// LoadMover: moves the values of a dataset that is being loaded to tier-dir. The values that free
// the most memory for their room in the file leave first, so data that fills both the memory and the
// file fits in whatever order it arrives (V10 of engine/tier/rules.md).
//
// Executor 0.

#include <cstdint>
#include <span>
#include <string>

#include "engine/exec/partition/executor_state.h"
#include "engine/keyspace/cold_mover.h"

namespace norn {

class LoadMover {
 public:
  // `node` has a tier. It and the keyspaces outlive the mover.
  LoadMover(ExecutorState& node, std::span<Keyspace* const> keyspaces);

  // Moves values until the dataset's memory is below `bytes_max`, or no more can leave. No other
  // fiber may use the keyspaces meanwhile. Does nothing in a tool that only checks a file. Parks.
  void MoveDownTo(uint64_t bytes_max);

  // Returns which options a load that has run out of memory needs raised, and to what.
  // `loaded_part` is the part of the data that the keyspaces have, above 0 and at most 1.
  std::string Advice(double loaded_part) const;

 private:
  // Returns false if no move is needed or possible. Otherwise sets the gain that the pass takes.
  bool ChooseGain(uint64_t bytes_max);

  ExecutorState& node_;
  const std::span<Keyspace* const> keyspaces_;
  MoverPass pass_{.takes = MoverPass::Takes::kMovable};
  bool is_file_full_ = false;
};

}  // namespace norn
