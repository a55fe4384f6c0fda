#pragma once
// Runs a row of scaling_bench on modelled cores (core_model.h).

#include <optional>
#include "server/scaling/load.h"

namespace norn::server {

struct ModelInput {
  uint32_t busy_threads = 1;  // the node has at least 16
  Duration cost = {};         // of an operation on one busy thread
  Duration journal_cost =
      {};  // for executor 0 to order, log and send an operation's writes; zero: no log or replica
  std::optional<double> write_limit = std::nullopt;  // of the write throttle
  size_t operations = 8192;  // for each thread, after half as many to warm up
};

struct Prediction {
  double rate = 0;       // operations a second
  double parks = 0;      // for tokens and the script lock, per operation
  double copy_hits = 0;  // per operation
};

Prediction Predict(const Row& row, const KeySequence& keys, const ModelInput& input);

}  // namespace norn::server
