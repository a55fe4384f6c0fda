// Any lines as the arguments of FT.CREATE, FT.SEARCH and FT.AGGREGATE: an error, or a request that runs on a small index.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/search/request.h"
#include "engine/search/testing.h"

namespace norn::search {
namespace {

constexpr RequestLimits kFuzzLimits = {10'000, 100, 100};

void Fill(Index& index, const Definition& definition) {
  Pace pace;
  for (const std::string key : {"12", "34", "56"}) {
    Document document;
    for (const Field& field : definition.fields) {
      FieldValues values;
      document.fields.push_back(AddText(field, key, &values) ? values : FieldValues());
    }
    index.Put(key, document, pace);
  }
}

void Run(std::vector<std::string_view> args) {
  static const Definition definition = SampleDefinition();
  if (const auto other = ParseDefinition(args); other.ok()) {
    Index index(*other);
    Fill(index, *other);
  }
  args.insert(args.end(), {"PARAMS", "2", "q", "ab"});
  Index index(definition);
  Fill(index, definition);
  WalkScratch scratch;
  Pace pace([] { return false; });
  if (const auto search = ParseSearch(args, definition, kFuzzLimits); search.ok()) {
    CHECK(!Explain(search->selection.query, definition).empty());
    const Page page = FindPage(index, search->selection, 0, scratch, pace);
    CHECK(page.hits.size() <= page.total && page.total <= index.size());
  }
  if (const auto aggregate = ParseAggregate(args, definition, kFuzzLimits); aggregate.ok()) {
    Pipeline pipeline(aggregate->stages, kFuzzLimits.rows_max, pace);
    for (const Value& value : {Value::Number(-1.5), Value::Text("a,b"), Value()}) {
      pipeline.Push({std::vector<Value>(aggregate->sources.size(), value)});
    }
    for (const Row& row : pipeline.Finish()) CHECK(row.values.size() == aggregate->columns.size());
  }
}

}  // namespace
}  // namespace norn::search

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::vector<std::string_view> args;
  for (std::string_view rest(reinterpret_cast<const char*>(data), size); !rest.empty();) {
    args.push_back(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(args.back().size() + 1, rest.size()));
  }
  norn::search::Run(std::move(args));
  return 0;
}
