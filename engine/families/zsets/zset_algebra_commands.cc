// The commands of several sorted sets. Sets take part too, every member with score 1.

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/number.h"
#include "engine/command/arguments.h"
#include "engine/command/typed_key.h"
#include "engine/families/set_difference.h"
#include "engine/families/sets/set_value.h"
#include "engine/families/zsets/zset_handlers.h"
#include "engine/families/zsets/zset_value.h"
#include "engine/families/zsets/zset_words.h"
#include "engine/types/value_types.h"

namespace norn::handlers {
namespace {

enum class Operation { kInter, kUnion, kDiff };
enum class Aggregate { kSum, kMin, kMax, kCount };  // kCount: the sum, with 1 for every score

// A sorted set, a set, or nothing, with the weight of its scores.
class Source {
 public:
  Source() = default;
  explicit Source(const Entry& entry) {
    if (entry.type() == ValueType::kZset) {
      reader_ = ZsetReader(entry);
    } else {
      reader_ = SetReader(entry);
    }
  }

  double weight = 1;

  size_t size() const {
    if (const auto* sorted = std::get_if<ZsetReader>(&reader_)) return sorted->size();
    if (const auto* set = std::get_if<SetReader>(&reader_)) return set->size();
    return 0;
  }
  std::optional<double> Score(std::string_view name) const {
    if (const auto* sorted = std::get_if<ZsetReader>(&reader_)) return sorted->Score(name);
    const auto* set = std::get_if<SetReader>(&reader_);
    return set != nullptr && set->Contains(name) ? std::optional<double>(1) : std::nullopt;
  }
  double Weighted(double score) const {
    const double weighted = weight * score;
    return std::isnan(weighted) ? 0 : weighted;  // 0 times infinity
  }
  void ForEach(absl::FunctionRef<void(std::string_view name, double score)> visit) const {
    PackedScratch scratch;
    if (const auto* sorted = std::get_if<ZsetReader>(&reader_)) {
      sorted->ForEach(
          [&](const ZsetMember& member) { visit(member.name.View(scratch), member.score); });
    } else if (const auto* set = std::get_if<SetReader>(&reader_)) {
      set->ForEach([&](const PackedValue& member) { visit(member.View(scratch), 1); });
    }
  }

 private:
  std::variant<std::monostate, ZsetReader, SetReader> reader_;
};

double Combine(Aggregate aggregate, double a, double b) {
  // `a` where `b` is no number.
  if (aggregate == Aggregate::kMin) return std::min(a, b);
  if (aggregate == Aggregate::kMax) return std::max(a, b);
  const double sum = a + b;
  return std::isnan(sum) ? 0 : sum;  // infinity and its opposite
}

struct Query {
  std::vector<Source> sources;
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  size_t limit = 0;  // 0: none

  double Counted(double score) const { return aggregate == Aggregate::kCount ? 1 : score; }
};

// The number of keys at `at` and the keys behind it. nullopt: the error is replied.
std::optional<Query> ReadSources(CommandContext& c, size_t at) {
  const std::optional<int64_t> keys = IntegerAt(c, at);
  if (!keys) return std::nullopt;
  if (*keys < 1) {
    c.reply.Error(
        fmt::format("ERR at least 1 input key is needed for '{}' command", c.spec->full_name));
    return std::nullopt;
  }
  if (static_cast<uint64_t>(*keys) > c.count() - at - 1) {
    c.reply.Error(kSyntaxError);
    return std::nullopt;
  }
  Query query;
  for (size_t i = at + 1; i <= at + static_cast<size_t>(*keys); ++i) {
    const Key key = c.KeyAt(i);
    const EntryRef found = c.DbFor(key).Find(key, c.moment);
    if (found && found->type() != ValueType::kZset && found->type() != ValueType::kSet) {
      c.reply.Error(kWrongType);
      return std::nullopt;
    }
    query.sources.push_back(found ? Source(*found) : Source());
  }
  return query;
}

// Which options a command takes behind its keys.
struct Syntax {
  bool weights = false;
  bool scores = false;
  bool limit = false;
};

// Reads the option at *at and moves on. False: the error is replied.
bool ReadOption(CommandContext& c, const Syntax& syntax, size_t* at, Query* query) {
  const std::string_view word = c.word((*at)++);
  const size_t left = c.count() - *at;
  if (syntax.weights && WordIs(word, "weights") && left >= query->sources.size()) {
    for (Source& source : query->sources) {
      const std::optional<double> weight = ParseDouble(c.word((*at)++));
      if (!weight) return c.reply.Error("ERR weight value is not a float"), false;
      source.weight = *weight;
    }
    return true;
  }
  if (syntax.weights && WordIs(word, "aggregate") && left >= 1) {
    const std::string_view how = c.word((*at)++);
    if (WordIs(how, "sum")) return query->aggregate = Aggregate::kSum, true;
    if (WordIs(how, "min")) return query->aggregate = Aggregate::kMin, true;
    if (WordIs(how, "max")) return query->aggregate = Aggregate::kMax, true;
    if (WordIs(how, "count")) return query->aggregate = Aggregate::kCount, true;
  } else if (syntax.scores && WordIs(word, "withscores")) {
    return query->with_scores = true;
  } else if (syntax.limit && WordIs(word, "limit") && left >= 1) {
    constexpr ErrorText kNegative = "ERR LIMIT can't be negative";
    const std::optional<int64_t> limit = IntegerAt(c, (*at)++, kNegative);
    if (!limit) return false;
    if (*limit < 0) return c.reply.Error(kNegative), false;
    query->limit = static_cast<size_t>(*limit);
    return true;
  }
  c.reply.Error(kSyntaxError);
  return false;
}

std::optional<Query> ReadQuery(CommandContext& c, size_t at, const Syntax& syntax) {
  std::optional<Query> query = ReadSources(c, at);
  if (!query) return std::nullopt;
  for (size_t i = at + 1 + query->sources.size(); i < c.count();) {
    if (!ReadOption(c, syntax, &i, &*query)) return std::nullopt;
  }
  return query;
}

// In which order scores are combined shows in their last bits, and replicas of other servers get these commands as they are.
// Valkey: the smallest comes first, equally large ones as they were named.
void SortBySize(Query& query) {
  std::stable_sort(query.sources.begin(), query.sources.end(),
                   [](const Source& a, const Source& b) { return a.size() < b.size(); });
}

using VisitScored = absl::FunctionRef<bool(std::string_view name, double score)>;  // false: enough

void VisitCommon(Query& query, VisitScored visit) {
  SortBySize(query);  // the smallest is walked, the others are asked
  bool enough = false;
  query.sources[0].ForEach([&](std::string_view name, double score) {
    if (enough) return;
    double combined = query.sources[0].Weighted(query.Counted(score));
    for (size_t i = 1; i < query.sources.size(); ++i) {
      const std::optional<double> other = query.sources[i].Score(name);
      if (!other) return;
      // Valkey: only for the first of them is 0 times infinity 0.
      combined =
          Combine(query.aggregate, combined, query.sources[i].weight * query.Counted(*other));
    }
    enough = !visit(name, combined);
  });
}

// `add` adds a new member to `result`.
void AddUnion(Query& query, SortedMembers::Builder& result, VisitScored add) {
  SortBySize(query);
  bool enough = false;
  bool may_repeat = false;  // the members of the first source that has any are all new
  for (const Source& source : query.sources) {
    source.ForEach([&](std::string_view name, double score) {
      if (enough) return;
      const double weighted = source.Weighted(query.Counted(score));
      if (double* const combined = may_repeat ? result.FindScore(name) : nullptr) {
        *combined = Combine(query.aggregate, *combined, weighted);
      } else {
        enough = !add(name, weighted);
      }
    });
    may_repeat |= source.size() > 0;
  }
}

// Presents the sources to SetDifference.
struct NumberedSources {
  size_t count() const { return sources.size(); }
  size_t SizeOf(size_t at) const { return sources[at].size(); }
  bool Contains(size_t at, std::string_view name) const {
    return sources[at].Score(name).has_value();
  }
  void ForEach(size_t at, absl::FunctionRef<void(std::string_view name)> visit) const {
    sources[at].ForEach([&](std::string_view name, double) { visit(name); });
  }

  const std::vector<Source>& sources;
};

void VisitDifference(const Query& query, VisitScored visit) {
  const NumberedSources numbered{query.sources};
  const SetDifference difference(numbered);
  bool enough = false;
  query.sources[0].ForEach([&](std::string_view name, double score) {
    if (!enough && difference.Keeps(name)) enough = !visit(name, score);
  });
}

// Returns the members of the result. nullopt: the result does not fit, and the error is replied.
std::optional<SortedMembers> Build(CommandContext& c, Operation operation, Query& query) {
  SortedMembers::Builder result(c.rules().hash_seed);
  const auto add = [&](std::string_view name, double score) {
    if (!c.memory.Reach(result.PeakBytes() + name.size())) return false;
    result.Add(name, score);
    return true;
  };
  switch (operation) {
    case Operation::kInter:
      VisitCommon(query, add);
      break;
    case Operation::kUnion:
      AddUnion(query, result, add);
      break;
    case Operation::kDiff:
      VisitDifference(query, add);
      break;
  }
  if (c.memory.refused()) return c.reply.Error(c.memory.error()), std::nullopt;
  return std::move(result).Finish();
}

void ReplyResult(CommandContext& c, Operation operation) {
  std::optional<Query> query =
      ReadQuery(c, 1, {.weights = operation != Operation::kDiff, .scores = true});
  if (!query) return;
  const std::optional<SortedMembers> members = Build(c, operation, *query);
  if (!members) return;
  MemberReply reply(c, query->with_scores);
  reply.Begin(members->size());
  const ScoreTree& tree = members->tree();
  for (auto at = tree.AtRank(0); at; at = tree.Next(at)) {
    reply.Add({PackedValue::Text(at->name()), at->score});
  }
}

// For servers that lack the command's args.
void PropagateStored(CommandContext& c, const Key& key) {
  if (!c.effect.wanted()) return;
  c.effect.Instead({"DEL", key.bytes});
  const EntryRef stored = c.DbFor(key).FindAny(key);
  if (!stored) return;
  EmitRebuild(*stored, [&](std::span<const std::string_view> args) { c.effect.Instead(args); });
}

void StoreOf(CommandContext& c, Operation operation) {
  std::optional<Query> query = ReadQuery(c, 2, {.weights = operation != Operation::kDiff});
  if (!query) return;
  std::optional<SortedMembers> members = Build(c, operation, *query);
  if (!members) return;
  const size_t count = members->size();
  LoosePlace result;
  ZsetWriter(result, c.rules()).TakeMembers(*std::move(members));
  constexpr std::string_view kEvents[] = {"zinterstore", "zunionstore", "zdiffstore"};
  StoreResult(c, c.KeyAt(1), result, ValueType::kZset, config::kNotifyZset,
              kEvents[static_cast<size_t>(operation)]);
  if (query->aggregate == Aggregate::kCount) PropagateStored(c, c.KeyAt(1));
  c.reply.Integer(static_cast<int64_t>(count));
}

}  // namespace

void ZInter(CommandContext& c) { ReplyResult(c, Operation::kInter); }
void ZUnion(CommandContext& c) { ReplyResult(c, Operation::kUnion); }
void ZDiff(CommandContext& c) { ReplyResult(c, Operation::kDiff); }
void ZInterStore(CommandContext& c) { StoreOf(c, Operation::kInter); }
void ZUnionStore(CommandContext& c) { StoreOf(c, Operation::kUnion); }
void ZDiffStore(CommandContext& c) { StoreOf(c, Operation::kDiff); }

void ZInterCard(CommandContext& c) {
  std::optional<Query> query = ReadQuery(c, 1, {.limit = true});
  if (!query) return;
  size_t members = 0;
  VisitCommon(*query, [&](std::string_view, double) { return ++members != query->limit; });
  c.reply.Integer(static_cast<int64_t>(members));
}

}  // namespace norn::handlers
