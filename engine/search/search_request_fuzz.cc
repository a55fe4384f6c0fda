// Any lines as the arguments of FT.CREATE, FT.SEARCH, FT.AGGREGATE, FT.HYBRID and FT.SPELLCHECK: an error, or a request that runs on a small
// index. And the same bytes as what other nodes send, and as the items of valkey-search in a snapshot.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/search/definition_table.h"
#include "engine/search/hybrid/hybrid.h"
#include "engine/search/part.h"
#include "engine/search/spelling/spelling.h"
#include "engine/search/testing.h"
#include "engine/search/text/completions.h"
#include "engine/search/valkey_section.h"

namespace norn::search {
namespace {

constexpr RequestLimits kFuzzLimits = {10'000, 100, 100};

// A byte from 0x80 on may stand for one of these, so that mutations reach deep into the grammars. A line is an argument.
// clang-format off
constexpr std::string_view kFuzzTokens[] = {
    "@n", "@t", "@x", "@n:[", "@t:{", "@x:", "@g:[12 34 500 km]", "@v:[VECTOR_RANGE 5000 $q]", "=>[KNN 2 @v $q", " AS d", " EF_RUNTIME 1",
    "=>{$", "weight:2", "slop:1", "inorder:true", "yield_distance_as:d", "ismissing(@n)", "w'", "$q", "-inf", " 12 ", " 34 ", " bb ", "中文",
    "\nLIMIT\n1\n2", "\nSORTBY\n", "\nSORTBY\n2\n@n\nDESC", "\nWITHSCORES", "\nEXPLAINSCORE", "\nWITHOUTCOUNT", "\nSCORER\nDISMAX",
    "\nSCORER\nTFIDF", "\nSLOP\n0", "\nINORDER", "\nVERBATIM", "\nINKEYS\n2\n12\n34", "\nINFIELDS\n1\nx", "\nRETURN\n1\n", "\nFILTER\n",
    "\nHIGHLIGHT", "\nSUMMARIZE", "\nLOAD\n1\n", "\nLOAD\n*", "\nAPPLY\n", "\nAS\n", "\nADDSCORES", "\nGROUPBY\n1\n", "\nGROUPBY\n0",
    "\nREDUCE\nTOLIST\n1\n@t", "\nREDUCE\nQUANTILE\n2\n@n\n1", "\nREDUCE\nSTDDEV\n1\n@n", "\nREDUCE\nRANDOM_SAMPLE\n2\n@n\n1",
    "\nREDUCE\nFIRST_VALUE\n3\n@t\nBY\n@n", "substr(@t,", "format('%s',", "split(", "contains(@t,", "timefmt(@n,'%", "parsetime(@t,'%",
    "geodistance(", "month(", "case(", "1e15", "SEARCH\nbb\nVSIM\n@v\n$q", "\nKNN\n2\nK\n2", "\nRANGE\n2\nRADIUS\n9",
    "\nCOMBINE\nLINEAR\n0", "\nYIELD_SCORE_AS\n", "\nDISTANCE\n2", "\nSCHEMA\n", "\nTEXT", "\nTAG", "\nGEO", "\nSORTABLE", "\nNOINDEX",
    "\nINDEXEMPTY", "\nWITHSUFFIXTRIE", "\nPUNCTUATION\n", "\nSTOPWORDS\n1\n", "\n__SYNONYMS\ng\n2\n",
    "\nVECTOR\nHNSW\n8\nTYPE\nINT8\nDIM\n2\nDISTANCE_METRIC\nCOSINE\nCOMPRESSION\nSQ4"};
// clang-format on

std::string WithTokens(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) {
    const size_t token = static_cast<uint8_t>(byte) ^ 0x80u;
    text += token < std::size(kFuzzTokens) ? kFuzzTokens[token] : std::string_view(&byte, 1);
  }
  return text;
}

// Has the key's text in each field that takes it.
Document DocumentOf(const std::string& key, const Definition& definition) {
  Document document;
  for (const Field& field : definition.fields) {
    FieldValues values;
    document.fields.push_back(AddText(field, key, &values) ? values : FieldValues());
  }
  return document;
}

void Fill(Index& index, const Definition& definition) {
  Pace pace;
  for (const std::string key :
       {"12", "34", "56", "a b c 12 34 bb", "中文字 Éa", "12,34", "bb bb 34 12", "-1", "ab,bb"}) {
    index.Put(key, DocumentOf(key, definition), pace);
  }
}

// Treats the text as a document, as a value to highlight and as a suggestion.
void UseAsText(std::string_view bytes) {
  static const Definition definition = SampleDefinition();
  static const Query query = ParseQuery("b | %bb% | *1* | 中文", definition, {}).value();
  const size_t field = *definition.FindField("x");
  Pace pace;
  Index index(definition);
  Document document;
  document.fields.resize(definition.fields.size());
  AddText(definition.fields[field], bytes, &document.fields[field]);
  index.Put("key", document, pace);
  index.Erase("key", pace);
  CHECK(index.RecordCount() == 0);
  const text::Highlight no_tags{"", ""};
  const text::Summary summary{.fragments = 2, .words = 3};
  text::Highlighter highlighter(definition.text, query.terms, pace);
  CHECK(highlighter.Apply(bytes, {field, definition.text.language, true, &no_tags, nullptr}) ==
        bytes);
  highlighter.Apply(bytes, {field, definition.text.language, true, &no_tags, &summary});
  text::Completions completions;
  completions.Put({std::string(bytes.substr(0, 64))});
  completions.Put({std::string(bytes.substr(0, 2))});
  CHECK(!completions.Complete(bytes.substr(0, 2), /*fuzzy=*/true, 1).empty());
}

const Index& SampleIndex(const Definition& definition) {
  static const Index* const index = [&] {
    auto* const made = new Index(definition, ContendedSettings());
    Fill(*made, definition);
    return made;
  }();
  return *index;
}

// Other ways to the same result must agree with the usual one.
void CrossCheck(const Definition& definition, const Index& index, Selection selection) {
  WalkScratch scratch;
  Pace pace;
  CHECK(!Explain(selection.query, definition).empty());
  const Page page = FindPage(index, selection, 0, scratch, pace);
  CHECK(page.hits.size() <= page.total && page.total <= index.size());
  if (selection.query.knn) return;  // which may be approximate
  CHECK(HitsOf(FindInStretches(index, selection, 0)) == HitsOf(page));
  for (const Hit& hit : page.hits) {
    const std::optional<Hit> alone =
        Rematch(definition, selection, hit.key, DocumentOf(hit.key, definition), page.statistics);
    CHECK(alone && alone->score == hit.score);
  }
  selection.count = 0;
  CHECK(FindPage(index, selection, 0, scratch, pace).total == page.total ||
        !selection.scoring.counts_all);
}

// Other nodes read a query of dialect 1 as this one does.
void CheckPortable(std::span<const std::string_view> args, const Definition& definition) {
  RequestLimits limits = kFuzzLimits;
  limits.default_dialect = 1;
  const auto own = ParseSearch(args, definition, limits);
  if (!own.ok() || own->portable_args.empty()) return;
  const std::vector<std::string_view> sent(own->portable_args.begin(), own->portable_args.end());
  const auto other = ParseSearch(sent, definition, {.is_portable = true});
  CHECK(other.ok());
  CHECK(Explain(other->selection.query, definition) == Explain(own->selection.query, definition));
}

void Run(std::vector<std::string_view> args) {
  static const Definition definition = SampleDefinition();
  if (const auto other = ParseDefinition(args); other.ok()) {
    Index index(*other);
    Fill(index, *other);
  }
  args.insert(args.end(), {"PARAMS", "2", "q", "ab"});
  const Index& index = SampleIndex(definition);
  WalkScratch scratch;
  Pace pace([] { return false; });
  if (const auto search = ParseSearch(args, definition, kFuzzLimits); search.ok()) {
    CrossCheck(definition, index, search->selection);
  }
  CheckPortable(args, definition);
  if (const auto spelling = ParseSpelling(args, definition, kFuzzLimits); spelling.ok()) {
    text::Spellings spellings(spelling->selection.query.terms, spelling->edits);
    for (size_t i = 0; i < spellings.words().size(); ++i) spellings.LookUp(i, *index.text(), pace);
    spellings.Offer(args[0], /*excludes=*/false, pace);
    CHECK(spellings.Merge(spellings.Encode(), /*counts=*/true));
  }
  if (const auto hybrid = ParseHybrid(args, definition, kFuzzLimits); hybrid.ok()) {
    FindPage(index, hybrid->text.selection, 0, scratch, pace);
    FindPage(index, hybrid->vector.selection, 0, scratch, pace);
  }
  if (const auto aggregate = ParseAggregate(args, definition, kFuzzLimits); aggregate.ok()) {
    Pipeline pipeline(aggregate->stages, kFuzzLimits.rows_max, pace);
    for (const Value& value : {Value::Number(-1.5), Value::Text("a,b"), Value()}) {
      pipeline.Push({std::vector<Value>(aggregate->sources.size(), value)});
    }
    for (const Row& row : pipeline.Finish()) CHECK(row.values.size() == aggregate->columns.size());
  }
}

void Decode(std::string_view bytes) {
  static const Definition definition = SampleDefinition();
  if (const auto request = PartRequest::Decode(bytes))
    CHECK(PartRequest::Decode(request->Encode()));
  if (const auto answer = PartAnswer::Decode(bytes)) CHECK(PartAnswer::Decode(answer->Encode()));
  if (const auto definitions = DefinitionTable::Decode(bytes); definitions.ok())
    definitions->ToCatalog({}).IgnoreError();
  for (const char* text :
       {"* SORTBY 1 @n", "* GROUPBY 1 @t REDUCE RANDOM_SAMPLE 2 @n 2 REDUCE FIRST_VALUE 1 @n",
        "* GROUPBY 0 REDUCE COLLECT 7 FIELDS 1 @t DISTINCT SORTBY 1 @n"}) {
    const Line line(text);
    const AggregateRequest request = *ParseAggregate(line.args(), definition, kFuzzLimits);
    Pace pace;
    Pipeline pipeline(request.stages, kFuzzLimits.rows_max, pace);
    const std::vector<std::string> payloads(2, std::string(bytes));
    if (MergeAggregated(request, payloads, pipeline, pace)) pipeline.Finish();
  }
  text::Spellings(std::vector<text::Term>{{.words = {"a"}}}, 1).Merge(bytes, /*counts=*/true);
  ValkeySection section;
  section.AddNumber(0);
  section.AddNumber(1);
  section.AddString(bytes);
}

}  // namespace
}  // namespace norn::search

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const std::string text = size % 4 == 0 ? std::string(bytes) : norn::search::WithTokens(bytes);
  std::vector<std::string_view> args;
  for (std::string_view rest = text; !rest.empty();) {
    args.push_back(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(args.back().size() + 1, rest.size()));
  }
  norn::search::Run(std::move(args));
  norn::search::UseAsText(bytes);
  norn::search::Decode(bytes);
  return 0;
}
