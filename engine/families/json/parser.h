#pragma once
// JSON text as packed bytes. The only place that sees RapidJSON, which reads with a stack of its own: however deep a text is nested,
// a fiber's small stack is enough.

#include <cstddef>
#include <string_view>

#include "engine/base/work_pace.h"
#include "engine/families/json/packer.h"

namespace norn::json {

inline constexpr size_t kAnyDepth = SIZE_MAX;

enum class ParseResult { kOk, kNotJson, kTooDeep };

// Gives the one value of `text` to `packer`, which is good for nothing else after a failure. Parks or throws if `pace` does.
ParseResult Parse(std::string_view text, size_t depth_max, Packer& packer,
                  const WorkPace& pace = {});

}  // namespace norn::json
