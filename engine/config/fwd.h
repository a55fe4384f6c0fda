#pragma once
// Declarations for headers that only pass the configuration on, and should not depend on every option.

namespace norn::config {

struct Config;
struct DataOptions;
struct Options;
struct Row;

}  // namespace norn::config
