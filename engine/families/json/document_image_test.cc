#include "engine/families/json/document_image.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "engine/families/json/document.h"
#include "engine/families/json/printer.h"

namespace norn::json {
namespace {

std::string TextOfImaged(const Document& document) {
  std::string text;
  Print(document.root(), document.keys(), {}, &text);
  return text;
}

std::string ManyItems(std::string_view item) {
  std::string text = "[";
  for (int count = 0; count < 3000; ++count) text += fmt::format("{},", item);
  return text + "0]";
}

std::string ManyMembers() {
  std::string text = "{";
  for (int count = 0; count < 5000; ++count)
    text += fmt::format(R"("member {}":{},)", count, count);
  return text + fmt::format(R"("{}":[]}})", std::string(300, 'k'));
}

TEST(DocumentImageTest, ADocumentReturnsEqualFromAnImageWithinItsBound) {
  const std::string long_string = '"' + std::string(5000, 's') + '"';
  for (const std::string& text :
       {std::string("null"), std::string(R"({"a":[1,2.50,{}]})"), long_string,
        std::string(200, '7'), ManyItems(R"({"is_discontinued":false})"), ManyMembers(),
        fmt::format(R"([{0},{{"x":[{1},{0}]}},{1}])", ManyItems("[1]"), long_string)}) {
    ParseResult result;
    const std::unique_ptr<Document> document = Document::Of(text, kAnyDepth, &result);
    ASSERT_NE(document, nullptr);
    ByteBuffer image;
    document->AppendImage(image);
    EXPECT_LE(image.size(), document->EncodedBytesMax());
    EXPECT_LE(image.size(), document->UsedBytes());
    const std::unique_ptr<NamedObject> returned = Document::OfImage(image.view());
    EXPECT_EQ(TextOfImaged(static_cast<const Document&>(*returned)), TextOfImaged(*document));
    EXPECT_LE(returned->UsedBytes(), document->UsedBytes());
  }
}

}  // namespace
}  // namespace norn::json
