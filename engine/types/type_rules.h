#pragma once
// What an operation on a value needs to know besides the value.

#include <cstdint>

#include "engine/config/data_options.h"

namespace norn {

struct TypeRules {
  const config::DataOptions& options = config::DataDefaults();  // the sizes of compact forms
  uint64_t hash_seed = 0;   // the keyspace's: tables of big values
  bool packs_lists = true;  // false: a decoded list stays an object, however short it is
};

}  // namespace norn
