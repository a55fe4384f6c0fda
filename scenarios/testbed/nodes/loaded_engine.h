#pragma once
// The functions of an engine that was loaded from a shared object. They stay valid as long as the process lives.

#include "engine/env/abi/abi.h"
#include "engine/env/abi/inspection.h"

namespace norn::scenarios {

struct LoadedEngine {
  const abi::Engine* calls = nullptr;
  const abi::Inspection* inspection = nullptr;
};

}  // namespace norn::scenarios
