#include "engine/search/hybrid/hybrid.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <utility>

#include "engine/search/args.h"

namespace norn::search {
namespace {

// The rows begin with the key, the fused score and these two.
constexpr size_t kTextScoreColumn = 2;
constexpr size_t kVectorScoreColumn = 3;
constexpr size_t kHybridPageRows = 10;
constexpr size_t kHybridWindowMin = 20;
constexpr size_t kStepsPerFusedRow = 16;

class HybridParser {
 public:
  HybridParser(std::span<const std::string_view> args, const Definition& definition,
               const RequestLimits& limits)
      : args_(args), definition_(definition), limits_(limits) {}

  absl::StatusOr<HybridRequest> Parse() {
    Search();
    Similarity();
    if (args_.Accept("combine")) Combine();
    std::vector<Source> columns = {{"__key", Source::Kind::kKey},
                                   {std::string(score_name_), Source::Kind::kScore}};
    for (const std::string_view name : {text_score_name_, vector_score_name_}) {
      columns.push_back({.name = std::string(name), .shown = !name.empty()});
    }
    absl::StatusOr<AggregateRequest> rows =
        ParseStages(args_, definition_, limits_, std::move(columns), &options_);
    if (!rows.ok()) return rows.status();
    if (rows->with_cursor) return absl::InvalidArgumentError("FT.HYBRID has no WITHCURSOR");
    request_.rows = *std::move(rows);
    // Without WINDOW, each search brings enough to fill the page.
    const size_t window =
        window_.value_or(std::max({kHybridWindowMin, k_.value_or(0), EndOfPage()}));
    if (absl::Status status = SetSearches(std::min(window, limits_.rows_max)); !status.ok())
      return status;
    return std::move(request_);
  }

 private:
  size_t Count(Args& args, std::string_view what) const {
    const auto max = static_cast<int64_t>(std::min<size_t>(limits_.rows_max, INT32_MAX));
    return static_cast<size_t>(args.Integer(what, 1, max));
  }

  static double Factor(Args& args, std::string_view what) {
    const double number = args.Number(what);
    if (number < 0 || std::isinf(number)) {
      args.Fail(fmt::format("{} must be finite and not negative", what));
    }
    return number;
  }

  static bool AcceptName(Args& args, std::string_view* name) {
    if (!args.Accept("yield_score_as")) return false;
    *name = args.Text("YIELD_SCORE_AS");
    return true;
  }

  void Search() {
    if (!args_.Accept("search")) args_.Fail("FT.HYBRID needs SEARCH and a query");
    query_ = args_.Text("SEARCH");
    do {
      if (args_.Accept("scorer")) options_.function = ParseScorer(args_);
    } while (AcceptName(args_, &text_score_name_));
  }

  void Similarity() {
    if (!args_.Accept("vsim")) args_.Fail("FT.HYBRID needs VSIM, a field and a vector");
    field_ = args_.Text("VSIM");
    if (field_.starts_with('@')) field_.remove_prefix(1);
    vector_ = args_.Text("VSIM");
    if (const bool knn = args_.Accept("knn"); knn || args_.Accept("range")) Method(knn);
    AcceptName(args_, &vector_score_name_);
    if (args_.Accept("filter")) filter_ = args_.Text("FILTER");
    if (args_.Accept("policy")) {
      exact_ = args_.Accept("adhoc") || args_.Accept("adhoc_bf");
      if (!exact_ && !args_.Accept("batches")) args_.Fail("POLICY must be ADHOC or BATCHES");
      if (args_.AcceptInexact("batch_size", Inexact::kBatches)) Count(args_, "BATCH_SIZE");
    }
    AcceptName(args_, &vector_score_name_);
  }

  void Method(bool knn) {
    Args args(args_.Counted(knn ? "KNN" : "RANGE"));
    while (!args.done()) {
      if (knn && args.Accept("k")) {
        k_ = Count(args, "K");
      } else if (knn && args.Accept("ef_runtime")) {
        ef_ = Count(args, "EF_RUNTIME");
      } else if (!knn && args.Accept("radius")) {
        radius_ = Factor(args, "RADIUS");
      } else if (!knn && args.Accept("epsilon")) {
        epsilon_ = Factor(args, "EPSILON");
      } else if (!AcceptName(args, &vector_score_name_)) {
        args.FailUnknown();
      }
    }
    if (!knn && !radius_) args.Fail("RANGE needs RADIUS");
    args_.Merge(args);
  }

  void Combine() {
    Fusion& fusion = request_.fusion;
    fusion.linear = args_.Accept("linear");
    if (!fusion.linear && !args_.Accept("rrf")) args_.Fail("COMBINE needs RRF or LINEAR");
    Args args(args_.Counted("COMBINE"));
    while (!args.done()) {
      if (args.Accept("window")) {
        window_ = Count(args, "WINDOW");
      } else if (!fusion.linear && args.Accept("constant")) {
        fusion.constant = Factor(args, "CONSTANT");
      } else if (fusion.linear && args.Accept("alpha")) {
        fusion.alpha = Factor(args, "ALPHA");
      } else if (fusion.linear && args.Accept("beta")) {
        fusion.beta = Factor(args, "BETA");
      } else if (!AcceptName(args, &score_name_)) {
        args.FailUnknown();
      }
    }
    args_.Merge(args);
    AcceptName(args_, &score_name_);
  }

  // Returns the rows that the first LIMIT needs. Adds the default one if there is none.
  size_t EndOfPage() {
    std::vector<Stage>& stages = request_.rows.stages;
    for (const Stage& stage : stages) {
      if (stage.kind == Stage::Kind::kLimit) return stage.offset + stage.count;
    }
    stages.push_back({.kind = Stage::Kind::kLimit, .count = kHybridPageRows});
    return kHybridPageRows;
  }

  absl::StatusOr<Query> QueryOf(std::string_view text) const {
    return ParseLimitedQuery(text, definition_, options_.params, limits_, options_.words);
  }

  // Writes the vector search as a query, whose parser then checks the field and the vector.
  absl::StatusOr<Query> VectorQuery(size_t window) {
    const std::optional<size_t> field = definition_.FindField(field_);
    if (!field || definition_.fields[*field].type != FieldType::kVector) {
      return absl::InvalidArgumentError("VSIM needs a VECTOR field, not " + Quoted(field_));
    }
    request_.fusion.metric = definition_.fields[*field].vector.metric;
    Params& params = options_.params;
    const auto named = vector_.starts_with('$') ? params.find(vector_.substr(1)) : params.end();
    params["__vector"] = named != params.end() ? named->second : vector_;
    std::string name = "@";
    for (const char c : field_) name += std::string{'\\', c};
    // A filter must be whole by itself, so that it cannot reach into the text around it.
    absl::StatusOr<Query> query = QueryOf(filter_);
    if (!query.ok()) return query;
    query = QueryOf(
        radius_ ? fmt::format("({}) {}:[VECTOR_RANGE {} $__vector]", filter_, name, *radius_)
                : fmt::format("({})=>[KNN {} {} $__vector]", filter_,
                              std::min(k_.value_or(std::max(kHybridPageRows, EndOfPage())), window),
                              name));
    if (!query.ok()) return query;
    VectorClause& clause = query->vectors.back();
    clause.ef = ef_.value_or(clause.ef);
    clause.epsilon = epsilon_.value_or(clause.epsilon);
    clause.exact = exact_;
    return query;
  }

  absl::Status SetSearches(size_t window) {
    absl::StatusOr<Query> words = QueryOf(query_);
    if (!words.ok()) return words.status();
    if (words->knn) return absl::InvalidArgumentError("The query of SEARCH must have no KNN");
    absl::StatusOr<Query> near = VectorQuery(window);
    if (!near.ok()) return near.status();
    request_.rows.inexact.Add(words->inexact);
    request_.rows.inexact.Add(near->inexact);
    static_cast<Request&>(request_.text) = request_.rows;
    static_cast<Request&>(request_.vector) = request_.rows;
    request_.text.selection = {
        .query = *std::move(words),
        .only_keys = {},
        .order = {},
        .count = window,
        .scoring = {.function = options_.function, .ranks = true, .counts_all = false}};
    const SortOrder nearest_first{.by_distance = true, .place = near->vectors.size() - 1};
    request_.vector.selection = {*std::move(near), {}, nearest_first, 0, window};
    return absl::OkStatus();
  }

  Args args_;
  const Definition& definition_;
  const RequestLimits& limits_;
  HybridRequest request_;
  QueryOptions options_;
  std::string_view query_;
  std::string_view field_;
  std::string_view vector_;
  std::string_view filter_ = "*";
  std::optional<size_t> k_;
  std::optional<size_t> ef_;
  std::optional<double> radius_;
  std::optional<double> epsilon_;
  bool exact_ = false;
  std::optional<size_t> window_;
  std::string_view score_name_ = "__score";
  std::string_view text_score_name_;
  std::string_view vector_score_name_;
};

// Maps a distance to a similarity that is 1 for equal vectors and falls towards 0.
double SimilarityOf(Metric metric, double distance) {
  return metric == Metric::kL2 ? 1 / (1 + distance) : 1 - distance / 2;
}

}  // namespace

absl::StatusOr<HybridRequest> ParseHybrid(std::span<const std::string_view> args,
                                          const Definition& definition,
                                          const RequestLimits& limits) {
  return std::make_unique<HybridParser>(args, definition, limits)->Parse();
}

std::vector<Row> Fuse(const HybridRequest& request, Found text, Found vector, Pace& pace) {
  const Fusion& fusion = request.fusion;
  std::vector<Row> rows;
  std::vector<Value> scores;
  std::map<std::string_view, size_t> places;  // by key
  const auto add = [&](FoundRow& found, size_t rank, size_t column, double score, double weight) {
    const auto [place, is_new] = places.try_emplace(found.hit.key, rows.size());
    if (is_new) {
      rows.push_back(std::move(found.row));
      scores.push_back(Value::Number(0));
    }
    rows[place->second].values[column] = Value::Number(score);
    scores[place->second].number +=
        fusion.linear ? weight * score : 1 / (fusion.constant + static_cast<double>(rank));
    pace.Step(kStepsPerFusedRow);
  };
  for (size_t at = 0; at < text.rows.size(); ++at) {
    add(text.rows[at], at + 1, kTextScoreColumn, text.rows[at].hit.score, fusion.alpha);
  }
  for (size_t at = 0; at < vector.rows.size(); ++at) {
    const double distance = vector.rows[at].hit.distances.back().value_or(0);
    add(vector.rows[at], at + 1, kVectorScoreColumn, SimilarityOf(fusion.metric, distance),
        fusion.beta);
  }

  std::vector<size_t> order(rows.size());
  for (size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::stable_sort(order.begin(), order.end(), [&](size_t a, size_t b) {
    pace.Step();
    return CompareForSort(scores[a], scores[b], /*descending=*/true) < 0;
  });
  std::vector<Row> ranked;
  for (const size_t at : order) {
    Row& row = ranked.emplace_back(std::move(rows[at]));
    for (size_t i = 0; i < row.values.size(); ++i) {
      if (request.rows.sources[i].kind == Source::Kind::kScore) row.values[i] = scores[at];
    }
  }
  return ranked;
}

}  // namespace norn::search
