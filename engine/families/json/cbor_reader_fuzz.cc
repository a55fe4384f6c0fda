// Any bytes as CBOR: they are refused, or give a document whose text can be read again.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/check.h"
#include "engine/families/json/cbor_reader.h"
#include "engine/families/json/document.h"
#include "engine/families/json/printer.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace json = norn::json;
  json::Document document;
  norn::WorkPace pace;
  document.Pack([&](json::Packer& packer) {
    return json::ReadCbor({reinterpret_cast<const char*>(data), size}, packer, pace);
  });
  std::string text;
  json::Print(document.root(), document.keys(), {}, &text);
  json::ParseResult result;
  CHECK(json::Document::Of(text, json::kAnyDepth, &result) != nullptr);
  return 0;
}
