// Any bytes as the reply of a node. Whatever is found lies inside them.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "net/endpoint/whole/info_totals.h"
#include "net/endpoint/whole/raw_replies.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace endpoint = norn::net::endpoint;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  size_t element_bytes = 0;
  if (const auto elements = endpoint::ElementsOfReply(bytes)) {
    for (const std::string_view element : *elements) element_bytes += element.size();
  }
  CHECK(element_bytes <= size);
  CHECK(endpoint::StringOfReply(bytes).value_or("").size() <= size);
  CHECK(endpoint::FieldOfReply(bytes, "a").value_or("").size() <= size);
  endpoint::IntegerOfReply(bytes);
  const endpoint::InfoPage page = endpoint::InfoPage::Parse(bytes);
  endpoint::TotalOfShards({page, page}).Text();
  return 0;
}
