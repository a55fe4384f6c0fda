// Any bytes as a path of Redis: an error or values, each where its place says. A path that is called plain finds the same by Valkey's rules.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/base/check.h"
#include "engine/families/json/redis_selector.h"

namespace norn::json {
namespace {

void CheckRedisPath(std::string_view path) {
  ParseResult result;
  const std::unique_ptr<Document> document = Document::Of(
      R"({"a":[1,2.5,"x",null,true,{"b":3,"c":[4,5]}],"b":{"a":{"a":{"b":7}},"":[[]]},"c d":"é"})",
      kAnyDepth, &result);
  const RedisSelectOptions first_patch = {.release = RedisRelease::k8_2, .as_first_patch = true};
  for (const RedisSelectOptions& options : {RedisSelectOptions(), first_patch}) {
    const RedisSelection found = SelectAsRedis(*document, path, options);
    for (const Match& match : found.matches) CHECK(document->Find(match.place) == match.value);
    if (!found.is_plain || (found.matches.empty() && !found.insertion)) continue;
    CHECK(IsSameForValkey(*document, path, Purpose::kSet, found.matches, found.insertion));
  }
}

}  // namespace
}  // namespace norn::json

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  norn::json::CheckRedisPath({reinterpret_cast<const char*>(data), size});
  return 0;
}
