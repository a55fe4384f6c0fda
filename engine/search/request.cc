#include "engine/search/request.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/search/args.h"
#include "engine/search/dialect/dialect1.h"

namespace norn::search {
namespace {

using ArgSpan = std::span<const std::string_view>;

constexpr size_t kDefaultPageRows = 10;
constexpr size_t kColumnsMax = 1024;
constexpr size_t kStagesMax = 256;
constexpr int64_t kSampleSizeMax = 1000;
constexpr int64_t kCursorIdleMsMax = 3'600'000;
constexpr size_t kMarkBytesMax = 256;
constexpr int64_t kFragmentWordsMax = 1000;

std::string_view WithoutAt(std::string_view name) {
  return name.starts_with('@') ? name.substr(1) : name;
}

// Reads an option about words. Returns false if the next argument is none.
bool ParseWordOption(Args& args, Scoring& scoring, WordOptions& words) {
  const auto nearness = [&]() -> text::Nearness& {
    return words.nearness ? *words.nearness : words.nearness.emplace();
  };
  if (args.Accept("verbatim")) {
    words.verbatim = true;
  } else if (args.Accept("nostopwords")) {
    words.keeps_stop_words = true;
  } else if (args.Accept("inorder")) {
    nearness().in_order = true;
  } else if (args.Accept("slop")) {
    const int64_t slop = args.Integer("SLOP", -1, INT32_MAX);
    if (slop >= 0) nearness().slop = static_cast<uint32_t>(slop);
  } else if (args.Accept("language")) {
    const std::string_view name = args.Text("LANGUAGE");
    words.language = text::FindLanguage(name);
    if (!words.language) args.Fail("No such language " + Quoted(name));
  } else if (args.Accept("scorer")) {
    scoring.function = ParseScorer(args);
  } else if (args.Accept("expander")) {
    words.synonyms = !args.Accept("sbstem");
    words.stems = !words.synonyms || !args.Accept("synonym");
    if (words.stems && words.synonyms && !args.Accept("default")) {
      args.Fail("EXPANDER must be DEFAULT, SBSTEM or SYNONYM");
    }
  } else {
    return false;
  }
  return true;
}

// Reads an option that both commands have. Returns false if the next argument is none.
bool ParseSharedOption(Args& args, Request& request, Params& params, WordOptions& words) {
  if (args.Accept("params")) {
    const ArgSpan pairs = args.Counted("PARAMS");
    if (pairs.size() % 2 != 0) args.Fail("PARAMS needs pairs of a name and a value");
    for (size_t at = 0; at + 1 < pairs.size(); at += 2) {
      if (!params.emplace(pairs[at], pairs[at + 1]).second) {
        args.Fail("Duplicate parameter " + Quoted(pairs[at]));
      }
    }
  } else if (args.Accept("dialect")) {
    request.dialect = args.Integer("DIALECT", 1, 4);
  } else if (args.Accept("timeout")) {
    request.timeout_ms = args.Integer("TIMEOUT", 0, INT32_MAX);
  } else if (args.Accept("someshards")) {
    request.partial = true;
  } else if (args.Accept("allshards")) {
    request.partial = false;
  } else if (args.Accept("localonly")) {
    request.local_only = true;
  } else if (args.Accept("withwarnings")) {
    request.with_warnings = true;
  } else if (const bool counts = args.Accept("withcount"); counts || args.Accept("withoutcount")) {
    request.with_count = request.selection.scoring.counts_all = counts;
  } else {
    // All shards always answer by the same definition, which both of these allow.
    return ParseWordOption(args, request.selection.scoring, words) || args.Accept("consistent") ||
           args.Accept("inconsistent");
  }
  return true;
}

// Gives the request the default dialect, unless it has named one.
void SetDialect(Args& args, const RequestLimits& limits, Request& request) {
  if (request.dialect != 0) return;
  request.dialect = limits.default_dialect;
  if (request.dialect <= 2) return;
  args.Rewrite(args.position(), args.position(), {"DIALECT", std::to_string(request.dialect)});
}

// Parses the query, which is the first of `args`, in the request's dialect. Requires that all arguments were read.
absl::Status SetQuery(std::string_view text, Args& args, const Definition& definition,
                      const Params& params, const RequestLimits& limits, const WordOptions& words,
                      Request& request) {
  SetDialect(args, limits, request);
  const bool translates =
      request.dialect == 1 && !limits.is_portable && text.size() <= limits.query_bytes_max;
  std::optional<std::string> translated = translates ? Dialect1AsDialect2(text) : std::nullopt;
  if (translated == text) translated.reset();
  RequestLimits own = limits;
  if (translated) own.query_bytes_max = SIZE_MAX;
  absl::StatusOr<Query> query =
      ParseLimitedQuery(translated ? *translated : text, definition, params, own, words);
  if (!query.ok()) {
    // The offsets in an error of the client's own text mean more to it.
    const absl::Status as_written =
        ParseLimitedQuery(text, definition, params, own, words).status();
    return as_written.ok() ? query.status() : as_written;
  }
  if (translated) args.Rewrite(0, 1, {*std::move(translated)});
  request.selection.query = *std::move(query);
  return absl::OkStatus();
}

// Takes over what the cursor has noted.
void EndRequest(Args& args, Request& request) {
  request.inexact = args.inexact();
  request.inexact.Add(request.selection.query.inexact);
  if (args.is_rewritten()) request.portable_args = args.Portable();
}

bool HasScore(const std::vector<Source>& sources) {
  return std::ranges::count(sources, Source::Kind::kScore, &Source::kind) > 0;
}

// Takes a name for a distance, the key, the score or a field of the schema, and any other for a part of the document.
Source SourceOf(std::string_view name, const Definition& definition, const Query& query) {
  Source source{
      .name = std::string(name), .kind = Source::Kind::kDocument, .identifier = std::string(name)};
  if (const std::optional<size_t> clause = query.FindAlias(name)) {
    source.kind = Source::Kind::kDistance;
    source.clause = *clause;
  } else if (const std::optional<size_t> field = definition.FindField(name)) {
    source.identifier = definition.fields[*field].identifier;
    source.numeric = definition.fields[*field].type == FieldType::kNumeric;
  } else if (name == "__key") {
    source.kind = Source::Kind::kKey;
  } else if (name == "__score") {
    source.kind = Source::Kind::kScore;
  }
  return source;
}

// Fails if the next argument is an option that means nothing to FT.SPELLCHECK.
void RefuseMatchingOption(Args& args) {
  for (const std::string_view option : {"SLOP", "INORDER", "LANGUAGE", "SCORER", "EXPANDER"}) {
    if (!WordIs(args.Peek(), Lower(option))) continue;
    args.Fail(fmt::format(
        "FT.SPELLCHECK has no {}: leave it out. Each word is looked up as it is spelled", option));
  }
}

void AddDistances(Request& request, const Definition& definition) {
  const Query& query = request.selection.query;
  for (size_t i = 0; i < query.vectors.size(); ++i) {
    if (query.FindAlias(query.vectors[i].alias) != i) continue;
    request.sources.push_back(SourceOf(query.vectors[i].alias, definition, query));
  }
}

class SearchParser {
 public:
  SearchParser(ArgSpan args, const Definition& definition, const RequestLimits& limits)
      : args_(args), definition_(definition), limits_(limits) {}

  absl::StatusOr<SearchRequest> Parse() {
    const std::string_view text = args_.Text("the query");
    Scoring& scoring = request_.selection.scoring;
    request_.selection.count = kDefaultPageRows;
    scoring.ranks = true;
    while (!args_.done()) Option();
    if (scoring.explains && !request_.with_scores) args_.Fail("EXPLAINSCORE needs WITHSCORES");
    if (!args_.status().ok()) return args_.status();
    absl::Status status = SetQuery(text, args_, definition_, params_, limits_, words_, request_);
    if (!status.ok()) return status;
    if (only_counts_) request_.selection.offset = request_.selection.count = 0;
    for (const std::string& filter : filters_) AddFilter(filter);
    if (sort_by_) SetOrder(*sort_by_);
    if (request_.content) SetSources();
    scoring.reports = request_.with_scores || HasScore(request_.sources);
    if (!args_.status().ok()) return args_.status();
    EndRequest(args_, request_);
    return std::move(request_);
  }

 private:
  void Option() {
    Selection& selection = request_.selection;
    if (args_.Accept("nocontent")) {
      request_.content = false;
    } else if (args_.Accept("count")) {
      only_counts_ = true;
    } else if (args_.Accept("withscores")) {
      request_.with_scores = true;
    } else if (args_.Accept("withsortkeys")) {
      request_.with_sort_keys = true;
    } else if (args_.Accept("return")) {
      returned_ = args_.Counted("RETURN");
      request_.content &= !returned_->empty();
    } else if (args_.Accept("limit")) {
      selection.offset = static_cast<size_t>(args_.Integer("LIMIT's offset", 0, INT64_MAX));
      selection.count = static_cast<size_t>(args_.Integer("LIMIT's count", 0, INT64_MAX));
      if (selection.offset + selection.count > limits_.rows_max) {
        args_.Fail(
            fmt::format("LIMIT exceeds maximum of {} (search.max-results)", limits_.rows_max));
      }
    } else if (args_.Accept("sortby")) {
      sort_by_ = WithoutAt(args_.Text("SORTBY"));
      descending_ = !args_.Accept("asc") && args_.Accept("desc");
    } else if (args_.Accept("inkeys")) {
      const ArgSpan keys = args_.Counted("INKEYS");
      selection.only_keys.emplace(keys.begin(), keys.end());
    } else if (args_.Accept("filter")) {
      Filter("FILTER", 2);
    } else if (args_.Accept("geofilter")) {
      Filter("GEOFILTER", 4);
    } else if (args_.Accept("infields")) {
      words_.fields = TextFields("INFIELDS");
    } else if (args_.Accept("explainscore")) {
      selection.scoring.explains = true;
    } else if (args_.Accept("highlight")) {
      Highlight();
    } else if (args_.Accept("summarize")) {
      Summarize();
    } else if (!ParseSharedOption(args_, request_, params_, words_)) {
      args_.FailUnknown();
    }
  }

  // Reads a count and that many names. None means all TEXT fields.
  text::FieldSet TextFields(std::string_view option) {
    const ArgSpan names = args_.Counted(option);
    if (names.empty()) return definition_.TextFields();
    text::FieldSet fields;
    for (const std::string_view name : names) {
      const std::optional<size_t> field = definition_.FindField(WithoutAt(name));
      if (!field || !definition_.fields[*field].has_words()) {
        args_.Fail("Unknown TEXT field " + Quoted(name));
        break;
      }
      fields[*field] = true;
    }
    return fields;
  }

  Markup& markup() { return request_.markup ? *request_.markup : request_.markup.emplace(); }

  std::string_view Mark(std::string_view what) {
    const std::string_view mark = args_.Text(what);
    if (mark.size() > kMarkBytesMax) {
      args_.Fail(fmt::format("{} may have at most {} bytes", what, kMarkBytesMax));
    }
    return mark;
  }

  void Highlight() {
    for (markup().highlighted = definition_.TextFields();;) {
      if (args_.Accept("fields")) {
        markup().highlighted = TextFields("FIELDS");
      } else if (args_.Accept("tags")) {
        markup().highlight.open = Mark("TAGS");
        markup().highlight.close = Mark("TAGS");
      } else {
        return;
      }
    }
  }

  void Summarize() {
    text::Summary& summary = markup().summary;
    for (markup().summarized = definition_.TextFields();;) {
      if (args_.Accept("fields")) {
        markup().summarized = TextFields("FIELDS");
      } else if (args_.Accept("frags")) {
        summary.fragments = static_cast<size_t>(args_.Integer("FRAGS", 1, INT32_MAX));
      } else if (args_.Accept("len")) {
        summary.words = static_cast<size_t>(args_.Integer("LEN", 1, kFragmentWordsMax));
      } else if (args_.Accept("separator")) {
        summary.separator = Mark("SEPARATOR");
      } else {
        return;
      }
    }
  }

  // Rewrites an old form of a condition as query text.
  void Filter(std::string_view option, int values) {
    std::string text = "@";
    for (const char c : args_.Text(option)) text += std::string{'\\', c};
    text += ":[";
    for (int i = 0; i < values; ++i) text += std::string(args_.Text(option)) + " ";
    filters_.push_back(text + "]");
  }

  void AddFilter(const std::string& text) {
    absl::StatusOr<Query> filter = ParseLimitedQuery(text, definition_, {}, limits_);
    if (!filter.ok()) return args_.Fail(std::string(filter.status().message()));
    if (!filter->terms.empty()) return args_.Fail("FILTER needs a NUMERIC field and two numbers");
    Condition& root = request_.selection.query.filter;
    if (root.kind != Condition::Kind::kAnd)
      root = {.kind = Condition::Kind::kAnd, .children = {root}};
    root.children.push_back(std::move(filter->filter));
  }

  void SetOrder(std::string_view name) {
    const std::optional<size_t> clause = request_.selection.query.FindAlias(name);
    const std::optional<size_t> place = clause ? clause : definition_.FindField(name);
    if (!place) return args_.Fail("Property " + Quoted(name) + " not loaded nor in schema");
    request_.selection.order = SortOrder{clause.has_value(), *place, descending_};
    if (clause) return;
    const Field& field = definition_.fields[*place];
    if (field.type == FieldType::kVector)
      args_.Fail("SORTBY takes a distance, but no VECTOR field");
    request_.selection.order->from_keys =
        field.type == FieldType::kGeo || (field.type == FieldType::kText && !field.sortable);
  }

  void SetSources() {
    const Query& query = request_.selection.query;
    if (!returned_) {
      request_.whole_document = true;
      AddDistances(request_, definition_);
      if (sort_by_ && !query.FindAlias(*sort_by_)) {
        request_.sources.push_back(SourceOf(*sort_by_, definition_, query));
      }
      return;
    }
    if (returned_->size() > 3 * kColumnsMax) return args_.Fail("RETURN names too many fields");
    Args names(*returned_);
    while (!names.done()) {
      Source source = SourceOf(names.Text("RETURN"), definition_, query);
      if (names.Accept("as")) source.name = names.Text("AS");
      const auto same = [&](const Source& other) { return other.name == source.name; };
      if (std::none_of(request_.sources.begin(), request_.sources.end(), same)) {
        request_.sources.push_back(std::move(source));
      }
    }
    args_.Merge(names);
  }

  Args args_;
  const Definition& definition_;
  const RequestLimits& limits_;
  SearchRequest request_;
  Params params_;
  WordOptions words_;
  std::optional<ArgSpan> returned_;
  std::optional<std::string_view> sort_by_;
  bool descending_ = false;
  bool only_counts_ = false;
  std::vector<std::string> filters_;
};

// Reads the arguments twice, because stages need the query and PARAMS, which may come last.
class AggregateParser {
 public:
  AggregateParser(Args& args, const Definition& definition, const RequestLimits& limits)
      : args_(args), definition_(definition), limits_(limits) {}

  absl::StatusOr<AggregateRequest> Parse() {
    const std::string_view text = args_.Text("the query");
    while (!args_.done()) Option();
    if (!args_.status().ok()) return args_.status();
    absl::Status status = SetQuery(text, args_, definition_, params_, limits_, words_, request_);
    if (!status.ok()) return status;
    request_.selection.count = SIZE_MAX;
    AddDistances(request_, definition_);
    request_.columns = std::move(request_.sources);
    return Finish();
  }

  absl::StatusOr<AggregateRequest> ParseStages(std::vector<Source> columns, QueryOptions* options) {
    text::ScoreFunction& function = request_.selection.scoring.function;
    function = options->function;
    while (!args_.done()) Option();
    if (request_.dialect == 1)
      args_.Fail("FT.HYBRID has no DIALECT 1: write its queries in dialect 2");
    SetDialect(args_, limits_, request_);
    *options = {params_, words_, function};
    const bool loads =
        request_.whole_document ||
        std::ranges::any_of(written_, [](const Written& some) { return !some.kind; });
    for (Source& column : columns) column.shown &= !loads || !column.name.starts_with("__");
    request_.columns = std::move(columns);
    return Finish();
  }

 private:
  struct Reduce {
    std::string_view function;
    ArgSpan args;
    std::string_view alias;
  };
  // A stage as it was written. Without a kind it is LOAD.
  struct Written {
    std::optional<Stage::Kind> kind = {};
    ArgSpan names = {};
    std::string_view expression = {};
    std::string_view alias = {};
    size_t offset = 0;
    size_t count = 0;
    size_t max_at = 0;  // the position of the value of MAX
    std::vector<Reduce> reducers = {};
  };

  absl::StatusOr<AggregateRequest> Finish() {
    if (add_scores_) Place("__score");
    LetLimitsOverrideMax();
    for (const Written& stage : written_) AddStage(stage);
    EndColumns();
    BoundSorts();
    MarkCountingStage();
    if (!args_.status().ok()) return args_.status();
    EndRequest(args_, request_);
    Scoring& scoring = request_.selection.scoring;
    scoring.ranks = scoring.reports = HasScore(request_.sources);
    return std::move(request_);
  }

  size_t Count(std::string_view what) {
    return static_cast<size_t>(args_.Integer(what, 0, INT64_MAX));
  }

  void Option() {
    using Kind = Stage::Kind;
    if (written_.size() == kStagesMax) return args_.Fail("The aggregation has too many stages");
    if (args_.Accept("load")) {
      const bool all = args_.Accept("*");
      request_.whole_document |= all;
      if (!all) written_.push_back({.names = args_.Counted("LOAD")});
    } else if (args_.Accept("apply")) {
      const std::string_view text = args_.Text("APPLY");
      const std::string_view alias = args_.Accept("as") ? args_.Text("AS") : text;
      written_.push_back({.kind = Kind::kApply, .expression = text, .alias = alias});
    } else if (args_.Accept("filter")) {
      written_.push_back({.kind = Kind::kFilter, .expression = args_.Text("FILTER")});
    } else if (args_.Accept("limit")) {
      const size_t offset = Count("LIMIT's offset");
      written_.push_back({.kind = Kind::kLimit, .offset = offset, .count = Count("LIMIT's count")});
    } else if (args_.Accept("sortby")) {
      written_.push_back({.kind = Kind::kSort, .names = args_.Counted("SORTBY")});
      if (args_.Accept("max")) {
        written_.back().max_at = args_.position();
        written_.back().count = Count("MAX");
      }
    } else if (args_.Accept("groupby")) {
      written_.push_back({.kind = Kind::kGroup, .names = args_.Counted("GROUPBY")});
      while (args_.Accept("reduce")) {
        Reduce& reduce = written_.back().reducers.emplace_back();
        reduce.function = args_.Text("REDUCE");
        reduce.args = args_.Counted("REDUCE");
        if (args_.Accept("as")) reduce.alias = args_.Text("AS");
      }
    } else if (args_.Accept("addscores")) {
      add_scores_ = true;
    } else if (args_.Accept("withcursor")) {
      request_.with_cursor = true;
    } else if (request_.with_cursor && args_.Accept("count")) {
      request_.cursor_count = static_cast<size_t>(args_.Integer("COUNT", 1, INT64_MAX));
    } else if (request_.with_cursor && args_.Accept("maxidle")) {
      request_.cursor_idle_ms = args_.Integer("MAXIDLE", 1, kCursorIdleMsMax);
    } else if (!ParseSharedOption(args_, request_, params_, words_)) {
      args_.FailUnknown();
    }
  }

  // Finds the last column of that name.
  std::optional<size_t> FindColumn(std::string_view name) const {
    for (size_t i = request_.columns.size(); i-- > 0;) {
      if (request_.columns[i].name == name) return i;
    }
    return std::nullopt;
  }

  size_t AddColumn(Source source) {
    if (request_.columns.size() >= kColumnsMax) {
      args_.Fail("The aggregation has too many properties");
      return 0;
    }
    if (const std::optional<size_t> hidden = FindColumn(source.name)) {
      request_.columns[*hidden].shown = false;
    }
    request_.columns.push_back(std::move(source));
    return request_.columns.size() - 1;
  }

  // Loads a field of the schema when a stage first names it.
  std::optional<size_t> Resolve(std::string_view name) {
    if (const std::optional<size_t> column = FindColumn(name)) return column;
    Source source = SourceOf(name, definition_, request_.selection.query);
    const std::optional<size_t> field = definition_.FindField(name);
    const bool known = source.kind != Source::Kind::kDocument || field ||
                       (request_.whole_document && !definition_.json);
    if (last_group_ || !known) return std::nullopt;
    // Unless it is loaded, a SORTABLE field has the value by which it sorts.
    source.folds = field && definition_.fields[*field].sorts_folded() && !request_.whole_document;
    return AddColumn(std::move(source));
  }

  size_t Place(std::string_view name) {
    const std::optional<size_t> column = Resolve(WithoutAt(name));
    if (!column) args_.Fail("Property " + Quoted(WithoutAt(name)) + " not loaded nor in schema");
    return column.value_or(0);
  }

  void AddLoads(ArgSpan written) {
    if (last_group_) return args_.Fail("LOAD cannot follow GROUPBY");
    Args names(written);
    while (!names.done()) {
      Source source =
          SourceOf(WithoutAt(names.Text("LOAD")), definition_, request_.selection.query);
      if (names.Accept("as")) source.name = names.Text("AS");
      const std::optional<size_t> column = FindColumn(source.name);
      if (column) request_.columns[*column].shown = true;
      if (!column) AddColumn(std::move(source));
    }
    args_.Merge(names);
  }

  void AddStage(const Written& written) {
    if (!args_.status().ok()) return;
    if (!written.kind) return AddLoads(written.names);
    Stage stage{.kind = *written.kind, .offset = written.offset, .count = written.count};
    if (stage.kind == Stage::Kind::kGroup) return AddGroup(written, std::move(stage));
    if (stage.kind == Stage::Kind::kApply || stage.kind == Stage::Kind::kFilter) {
      absl::StatusOr<Expression> expression = Expression::Parse(
          written.expression, params_, [this](std::string_view name) { return Resolve(name); });
      if (!expression.ok()) return args_.Fail(std::string(expression.status().message()));
      stage.expression = *std::move(expression);
    }
    if (stage.kind == Stage::Kind::kApply) stage.target = AddColumn({std::string(written.alias)});
    stage.keys = SortKeysOf(written.names);
    request_.stages.push_back(std::move(stage));
  }

  std::vector<SortKey> SortKeysOf(ArgSpan written) {
    std::vector<SortKey> keys;
    for (Args names(written); !names.done();) {
      const size_t column = Place(names.Text("SORTBY"));
      keys.push_back({column, !names.Accept("asc") && names.Accept("desc")});
    }
    return keys;
  }

  // Reads "FIELDS (* | n name...) [DISTINCT] [SORTBY n key...] [LIMIT offset count]".
  Collection CollectionOf(Args& args) {
    Collection collection;
    if (!args.Accept("fields")) args.Fail("COLLECT needs FIELDS");
    const ArgSpan names = args.Peek() == "*" ? args.Next(1) : args.Counted("FIELDS");
    if (names.size() > kColumnsMax) args.Fail("COLLECT names too many fields");
    collection.takes_others = std::ranges::count(names, "*") > 0;
    for (size_t i = 0; collection.takes_others && i < request_.columns.size(); ++i) {
      if (request_.columns[i].shown) collection.fields.emplace_back(request_.columns[i].name, i);
    }
    for (const std::string_view name : collection.takes_others ? ArgSpan() : names) {
      collection.fields.emplace_back(WithoutAt(name), Place(name));
    }
    while (!args.done()) {
      if (args.Accept("distinct")) {
        collection.distinct = true;
      } else if (args.Accept("sortby")) {
        collection.order = SortKeysOf(args.Counted("SORTBY"));
      } else if (args.Accept("limit")) {
        collection.offset = static_cast<size_t>(args.Integer("LIMIT's offset", 0, INT32_MAX));
        collection.count = static_cast<size_t>(args.Integer("LIMIT's count", 0, INT32_MAX));
      } else {
        args.FailUnknown();
      }
    }
    return collection;
  }

  Reducer ReducerOf(const Reduce& written) {
    using Kind = Reducer::Kind;
    const std::optional<Kind> kind = Reducer::KindOf(written.function);
    if (!kind) args_.Fail("No such reducer " + Quoted(written.function));
    Reducer reducer{.kind = kind.value_or(Kind::kCount)};
    Args args(written.args);
    if (reducer.kind != Kind::kCount && reducer.kind != Kind::kCollect) {
      reducer.source = Place(args.Text(written.function));
    }
    if (reducer.kind == Kind::kCollect) {
      reducer.collection = CollectionOf(args);
    } else if (reducer.kind == Kind::kQuantile) {
      reducer.parameter = args.Number("The quantile");
      if (reducer.parameter < 0 || reducer.parameter > 1)
        args.Fail("The quantile must be from 0 to 1");
    } else if (reducer.kind == Kind::kSample) {
      reducer.parameter = static_cast<double>(args.Integer("The sample's size", 0, kSampleSizeMax));
    } else if (reducer.kind == Kind::kFirstValue && args.Accept("by")) {
      reducer.by = Place(args.Text("BY"));
      reducer.descending = !args.Accept("asc") && args.Accept("desc");
    }
    if (!args.done()) args.FailUnknown();
    args_.Merge(args);
    return reducer;
  }

  static std::string NameOf(const Reduce& reduce) {
    if (!reduce.alias.empty()) return std::string(reduce.alias);
    std::vector<std::string_view> args;
    for (const std::string_view arg : reduce.args) args.push_back(WithoutAt(arg));
    return Lower(fmt::format("__generated_alias{}{}", reduce.function, fmt::join(args, ",")));
  }

  void AddGroup(const Written& written, Stage stage) {
    for (const std::string_view name : written.names) {
      const size_t column = Place(name);
      stage.keys.push_back(
          {.column = column, .folds = args_.status().ok() && request_.columns[column].folds});
    }
    for (const Reduce& reduce : written.reducers) stage.reducers.push_back(ReducerOf(reduce));
    EndColumns();
    request_.columns.clear();
    last_group_ = request_.stages.size();
    request_.stages.push_back(std::move(stage));
    for (const std::string_view name : written.names) AddColumn({std::string(WithoutAt(name))});
    for (const Reduce& reduce : written.reducers) AddColumn({NameOf(reduce)});
  }

  // Tells whatever makes the current rows which columns they have.
  void EndColumns() {
    if (last_group_) {
      request_.stages[*last_group_].width = request_.columns.size();
    } else {
      request_.sources = request_.columns;
    }
  }

  // As in Redis, a LIMIT right after a SORTBY decides how many rows that keeps.
  void LetLimitsOverrideMax() {
    for (size_t at = 0; at + 1 < written_.size(); ++at) {
      Written& sort = written_[at];
      const Written& limit = written_[at + 1];
      if (sort.kind != Stage::Kind::kSort || limit.kind != Stage::Kind::kLimit) continue;
      const size_t end = std::min<size_t>(limit.offset + limit.count, INT64_MAX);
      if (sort.count == 0 || sort.count >= end) continue;
      sort.count = end;
      args_.Rewrite(sort.max_at, sort.max_at + 1, {std::to_string(end)});
    }
  }

  // The total is the number of rows before the stages at the end that only sort and cut them. A LIMIT that could end the query early
  // counts them only for WITHCOUNT.
  void MarkCountingStage() {
    using Kind = Stage::Kind;
    std::vector<Stage>& stages = request_.stages;
    size_t first = stages.size();
    for (size_t at = first;
         at-- > 0 && stages[at].kind != Kind::kGroup && stages[at].kind != Kind::kFilter;) {
      if (stages[at].kind != Kind::kApply) first = at;
    }
    if (first == stages.size()) return;
    stages[first].counts = request_.with_count || KeepsRows(stages);
  }

  // Lets a SORTBY without MAX keep as many rows as the next LIMIT needs, or one page if there is neither that nor a cursor.
  void BoundSorts() {
    std::vector<Stage>& stages = request_.stages;
    for (size_t at = 0; at < stages.size(); ++at) {
      if (stages[at].kind != Stage::Kind::kSort || stages[at].count != 0) continue;
      size_t next = at + 1;
      while (next < stages.size() && stages[next].kind == Stage::Kind::kApply) ++next;
      const bool limited = next < stages.size() && stages[next].kind == Stage::Kind::kLimit;
      const bool paged = at > 0 && stages[at - 1].kind == Stage::Kind::kLimit;
      stages[at].count = limited ? stages[next].offset + stages[next].count
                         : next < stages.size() || paged || request_.with_cursor ? SIZE_MAX
                                                                                 : kDefaultPageRows;
    }
  }

  Args& args_;
  const Definition& definition_;
  const RequestLimits& limits_;
  AggregateRequest request_;
  Params params_;
  WordOptions words_;
  std::vector<Written> written_;
  std::optional<size_t> last_group_;  // in the request's stages
  bool add_scores_ = false;
};

}  // namespace

absl::StatusOr<SearchRequest> ParseSearch(ArgSpan args, const Definition& definition,
                                          const RequestLimits& limits) {
  return SearchParser(args, definition, limits).Parse();
}

absl::StatusOr<AggregateRequest> ParseAggregate(ArgSpan args, const Definition& definition,
                                                const RequestLimits& limits) {
  Args all(args);
  return AggregateParser(all, definition, limits).Parse();
}

absl::StatusOr<SpellingRequest> ParseSpelling(ArgSpan all, const Definition& definition,
                                              const RequestLimits& limits) {
  constexpr int64_t kEditsMax = 4;
  Args args(all);
  const std::string_view text = args.Text("the query");
  SpellingRequest request;
  Params params;
  WordOptions words{.verbatim = true};
  while (!args.done()) {
    RefuseMatchingOption(args);
    if (args.Accept("distance")) {
      request.edits = static_cast<uint32_t>(args.Integer("DISTANCE", 1, kEditsMax));
    } else if (args.Accept("terms")) {
      const bool excludes = args.Accept("exclude");
      if (!excludes && !args.Accept("include")) args.Fail("TERMS needs INCLUDE or EXCLUDE");
      request.dictionaries.push_back({args.Text("TERMS"), excludes});
    } else if (!ParseSharedOption(args, request, params, words)) {
      args.FailUnknown();
    }
  }
  if (!args.status().ok()) return args.status();
  absl::Status status = SetQuery(text, args, definition, params, limits, words, request);
  if (!status.ok()) return status;
  EndRequest(args, request);
  return request;
}

absl::StatusOr<AggregateRequest> ParseStages(Args& args, const Definition& definition,
                                             const RequestLimits& limits,
                                             std::vector<Source> columns, QueryOptions* options) {
  return AggregateParser(args, definition, limits).ParseStages(std::move(columns), options);
}

absl::StatusOr<Query> ParseLimitedQuery(std::string_view text, const Definition& definition,
                                        const Params& params, const RequestLimits& limits,
                                        const WordOptions& options) {
  if (text.size() > limits.query_bytes_max) {
    return absl::InvalidArgumentError(fmt::format(
        "The query is longer than {} bytes (search.query-string-bytes)", limits.query_bytes_max));
  }
  absl::StatusOr<Query> query = ParseQuery(text, definition, params, options);
  if (query.ok() && query->knn && query->vectors.back().k > limits.neighbors_max) {
    return absl::InvalidArgumentError(fmt::format(
        "KNN may ask for at most {} neighbours (search.max-vector-knn)", limits.neighbors_max));
  }
  return query;
}

text::ScoreFunction ParseScorer(Args& args) {
  if (args.Accept("tfidf")) return text::ScoreFunction::kTfIdf;
  if (args.Accept("tfidf.docnorm")) return text::ScoreFunction::kTfIdfByLength;
  if (args.Accept("bm25")) return text::ScoreFunction::kLegacyBm25;
  if (args.Accept("dismax")) return text::ScoreFunction::kDisMax;
  if (args.Accept("docscore")) return text::ScoreFunction::kDocumentScore;
  if (!args.Accept("bm25std")) {
    args.Fail("SCORER must be BM25STD, BM25, TFIDF, TFIDF.DOCNORM, DISMAX or DOCSCORE");
  }
  return text::ScoreFunction::kBm25;
}

}  // namespace norn::search
