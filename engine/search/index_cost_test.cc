#include "engine/search/index_cost.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/search/index.h"
#include "engine/search/testing.h"

namespace norn::search {
namespace {

Definition CostDefinition(std::string_view line) {
  return ParseDefinition(Line(std::string(line)).args()).value();
}

// Returns 20,000 terms, of which `distinct` differ.
std::string CostTerms(int distinct) {
  std::string text;
  for (int i = 0; i < 20'000; ++i) text += fmt::format("w{},", i % distinct);
  return text;
}

uint64_t EstimateOf(const Definition& definition, const std::vector<std::string_view>& args) {
  return IndexBytesOfArgs(definition, args);
}

TEST(IndexCost, CoversWhatTheIndexTakesForDistinctWordsAndTags) {
  const std::string text = CostTerms(20'000);
  for (const std::string_view type : {"TEXT", "TAG"}) {
    const Definition definition = CostDefinition(fmt::format("idx SCHEMA body {}", type));
    Document document{.fields = std::vector<FieldValues>(1)};
    ASSERT_TRUE(AddText(definition.fields[0], text, document.fields.data()));
    Index index(definition);
    const size_t empty_bytes = index.UsedBytes();
    Pace pace;
    index.Put("key", document, pace);
    const uint64_t taken = index.UsedBytes() - empty_bytes;
    for (const uint64_t estimate : {EstimateOf(definition, {"HSET", "key", "body", text}),
                                    IndexBytesOfDocument(definition, document)}) {
      EXPECT_GE(estimate, taken) << type;
      EXPECT_LE(estimate, 3 * taken) << type;
    }
  }
}

TEST(IndexCost, CountsRepeatedWordsLittleAndOtherFieldsNotAtAll) {
  const Definition definition = CostDefinition("idx SCHEMA body TEXT");
  const uint64_t of_distinct = EstimateOf(definition, {"HSET", "key", "body", CostTerms(20'000)});
  EXPECT_LT(EstimateOf(definition, {"HSET", "key", "body", CostTerms(100)}), of_distinct / 4);
  EXPECT_EQ(EstimateOf(definition, {"HSET", "key", "image", CostTerms(20'000)}), 0u);
}

TEST(IndexCost, FindsTheValuesOfJsonByTheLastNameOfAPath) {
  const Definition definition = CostDefinition("idx ON JSON SCHEMA $.a.body[*] AS body TEXT");
  const std::string value = '"' + CostTerms(20'000) + '"';
  const uint64_t alone = EstimateOf(definition, {"JSON.SET", "key", "$.a.body[0]", value});
  EXPECT_GT(alone, 20'000u * 180);
  const std::string inside = R"({"x":"\\","a":{"body" : [)" + value + "]}}";
  EXPECT_NEAR(EstimateOf(definition, {"JSON.SET", "key", "$", inside}), alone, alone * 0.05);
  const std::string beside = R"({"a":{"body":["short"],"raw":)" + value + "}}";
  EXPECT_LT(EstimateOf(definition, {"JSON.SET", "key", "$", beside}), 1000u);
  EXPECT_EQ(EstimateOf(definition, {"JSON.SET", "key", "$", R"({"body)"}), 0u);
}

}  // namespace
}  // namespace norn::search
