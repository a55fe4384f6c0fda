// One collection grows to thousands of elements and shrinks again, by edits in its middle: nodes of lists, trees and documents split and
// merge, and integer sets widen. A model in standard containers knows every reply.

#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <set>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

struct ExpectedEdit {
  Words command;
  std::string reply;  // as FlatText shows it
};

// The value of the key "edited".
class EditModel {
 public:
  explicit EditModel(Prng& prng) : prng_(prng) {}
  virtual ~EditModel() = default;

  virtual size_t size() const = 0;
  // Each draws a command and applies it to the model. All but Grow require size() > 0.
  virtual ExpectedEdit Grow() = 0;
  virtual ExpectedEdit Shrink() = 0;
  virtual ExpectedEdit Touch() = 0;
  virtual ExpectedEdit ReadAll() = 0;

 protected:
  // Returns an element that was never drawn before: mostly short, now and then larger than a node.
  std::string Fresh() {
    const size_t padding = prng_.OneIn(300) ? 9000 : prng_.OneIn(8) ? prng_.Below(200) : 0;
    return std::to_string(++drawn_ * 31) + std::string(padding, 'e');
  }
  ptrdiff_t AnyIndex() { return static_cast<ptrdiff_t>(prng_.Below(size())); }
  // Returns the end of a short range that begins at `from`.
  ptrdiff_t RangeEnd(ptrdiff_t from) {
    return std::min(from + prng_.Between(1, 30), static_cast<ptrdiff_t>(size()));
  }

  Prng& prng_;

 private:
  int64_t drawn_ = 0;
};

class EditedList final : public EditModel {
 public:
  using EditModel::EditModel;
  size_t size() const override { return list_.size(); }

  ExpectedEdit Grow() override {
    if (!list_.empty() && !prng_.OneIn(3)) {
      const std::string pivot = *(list_.begin() + AnyIndex());
      const std::string element = prng_.OneIn(4) ? "again" : Fresh();
      const bool after = prng_.OneIn(2);
      list_.insert(std::ranges::find(list_, pivot) + (after ? 1 : 0), element);
      return {{"LINSERT", "edited", after ? "AFTER" : "BEFORE", pivot, element}, Count()};
    }
    const bool left = prng_.OneIn(2);
    Words command = {left ? "LPUSH" : "RPUSH", "edited"};
    for (int64_t count = prng_.Between(1, 40); count > 0; --count) {
      command.push_back(prng_.OneIn(3) ? "again" : Fresh());
      list_.insert(left ? list_.begin() : list_.end(), command.back());
    }
    return {command, Count()};
  }

  ExpectedEdit Shrink() override {
    if (prng_.OneIn(4)) {
      const ptrdiff_t first = std::min<ptrdiff_t>(AnyIndex(), 20);
      const ptrdiff_t cut = std::min<ptrdiff_t>(AnyIndex(), 20);
      list_.erase(list_.begin(), list_.begin() + first);
      list_.resize(list_.size() - std::min(list_.size(), static_cast<size_t>(cut)));
      return {Args("LTRIM edited {} {}", first, -1 - cut), "OK"};
    }
    const std::string element = *(list_.begin() + AnyIndex());
    const int64_t count = prng_.Between(1, 12);
    const bool from_tail = prng_.OneIn(2);
    if (from_tail) std::ranges::reverse(list_);
    int64_t removed = 0;
    std::erase_if(list_, [&](const std::string& other) {
      const bool goes = other == element && removed < count;
      removed += goes ? 1 : 0;
      return goes;
    });
    if (from_tail) std::ranges::reverse(list_);
    return {Args("LREM edited {} {}", from_tail ? -count : count, element),
            std::to_string(removed)};
  }

  ExpectedEdit Touch() override {
    const ptrdiff_t index = AnyIndex();
    std::string& element = *(list_.begin() + index);
    switch (prng_.Below(4)) {
      case 0:
        element = Fresh();
        return {Args("LSET edited {} {}", index, element), "OK"};
      case 1:
        return {Args("LINDEX edited {}", index - static_cast<ptrdiff_t>(size())), element};
      case 2:
        return {Args("LPOS edited {}", element),
                std::to_string(std::ranges::find(list_, element) - list_.begin())};
      default:
        std::rotate(list_.begin(), list_.end() - 1, list_.end());
        return {SplitArgs("LMOVE edited edited RIGHT LEFT"), list_.front()};
    }
  }

  ExpectedEdit ReadAll() override {
    return {SplitArgs("LRANGE edited 0 -1"), fmt::to_string(fmt::join(list_, " "))};
  }

 private:
  std::string Count() const { return std::to_string(list_.size()); }

  std::vector<std::string> list_;
};

class EditedSortedSet final : public EditModel {
 public:
  using EditModel::EditModel;
  size_t size() const override { return members_.size(); }

  ExpectedEdit Grow() override {
    Words command = {"ZADD", "edited"};
    const int64_t count = prng_.Between(1, 40);
    for (int64_t i = 0; i < count; ++i) {
      const Scored member = {prng_.Between(-500, 500), Fresh()};
      command.insert(command.end(), {std::to_string(member.first), member.second});
      Insert(member);
    }
    return {command, std::to_string(count)};
  }

  ExpectedEdit Shrink() override {
    const ptrdiff_t from = AnyIndex();
    const ptrdiff_t to = RangeEnd(from);
    Words command = Args("ZREMRANGEBYRANK edited {} {}", from, to - 1);
    if (prng_.OneIn(2)) {
      command = {"ZREM", "edited"};
      for (ptrdiff_t i = from; i < to; ++i) command.push_back((members_.begin() + i)->second);
    }
    members_.erase(members_.begin() + from, members_.begin() + to);
    return {command, std::to_string(to - from)};
  }

  ExpectedEdit Touch() override {
    const ptrdiff_t rank = AnyIndex();
    Scored member = *(members_.begin() + rank);
    if (prng_.OneIn(2)) return {Args("ZRANK edited {}", member.second), std::to_string(rank)};
    const int64_t step = prng_.Between(-300, 300);
    members_.erase(members_.begin() + rank);
    member.first += step;
    Insert(member);
    return {Args("ZINCRBY edited {} {}", step, member.second), std::to_string(member.first)};
  }

  ExpectedEdit ReadAll() override {
    Words texts;
    for (auto member = members_.rbegin(); member != members_.rend(); ++member) {
      texts.insert(texts.end(), {member->second, std::to_string(member->first)});
    }
    return {SplitArgs("ZRANGE edited 0 -1 REV WITHSCORES"), fmt::to_string(fmt::join(texts, " "))};
  }

 private:
  using Scored = std::pair<int64_t, std::string>;

  void Insert(const Scored& member) {
    members_.insert(std::ranges::lower_bound(members_, member), member);
  }

  std::vector<Scored> members_;  // sorted
};

class EditedIntegerSet final : public EditModel {
 public:
  using EditModel::EditModel;
  size_t size() const override { return members_.size(); }

  ExpectedEdit Grow() override {
    const size_t before = size();
    const int64_t bound = int64_t{1} << (before < 40 ? 14 : before < 200 ? 30 : 52);
    Words command = {"SADD", "edited"};
    for (int64_t count = prng_.Between(1, 20); count > 0; --count) {
      command.push_back(std::to_string(*members_.insert(prng_.Between(-bound, bound)).first));
    }
    return {command, std::to_string(size() - before)};
  }

  ExpectedEdit Shrink() override {
    const ptrdiff_t from = AnyIndex();
    const auto first = std::next(members_.begin(), from);
    const auto last = std::next(first, RangeEnd(from) - from);
    ExpectedEdit edit = {Args("SREM edited {}", fmt::join(first, last, " ")),
                         std::to_string(std::distance(first, last))};
    members_.erase(first, last);
    return edit;
  }

  ExpectedEdit Touch() override {
    const int64_t member = *std::next(members_.begin(), AnyIndex());
    return {Args("SMISMEMBER edited {} {} {}", *members_.begin(), member, member + 1),
            members_.contains(member + 1) ? "1 1 1" : "1 1 0"};
  }

  ExpectedEdit ReadAll() override {
    return {SplitArgs("SORT_RO edited"), fmt::to_string(fmt::join(members_, " "))};
  }

 private:
  std::set<int64_t> members_;
};

// {"list":[...],"named":{...}}
class EditedDocument final : public EditModel {
 public:
  using EditModel::EditModel;
  size_t size() const override { return list_.size(); }

  ExpectedEdit Grow() override {
    if (!std::exchange(exists_, true)) return {Args("JSON.SET edited $ {}", Text()), "OK"};
    if (!list_.empty() && prng_.OneIn(2)) {
      named_.emplace_back(fmt::format("n{}", ++names_), FreshValue());
      return {Args("JSON.SET edited $.named.{} {}", named_.back().first, named_.back().second),
              "OK"};
    }
    Words values(static_cast<size_t>(prng_.Between(1, 40)));
    for (std::string& value : values) value = FreshValue();
    const ptrdiff_t index = list_.empty() ? 0 : AnyIndex();
    list_.insert(list_.begin() + index, values.begin(), values.end());
    return {Args("JSON.ARRINSERT edited $.list {} {}", index, fmt::join(values, " ")),
            std::to_string(size())};
  }

  ExpectedEdit Shrink() override {
    if (!named_.empty() && prng_.OneIn(2)) {
      const auto member = AnyMember();
      ExpectedEdit edit = {Args("JSON.DEL edited $.named.{}", member->first), "1"};
      named_.erase(member);
      return edit;
    }
    const ptrdiff_t from = AnyIndex();
    const ptrdiff_t to = RangeEnd(from);
    list_.erase(list_.begin() + from, list_.begin() + to);
    return {Args("JSON.DEL edited $.list[{}:{}]", from, to), std::to_string(to - from)};
  }

  ExpectedEdit Touch() override {
    if (!named_.empty() && prng_.OneIn(3)) {
      const auto member = AnyMember();
      return {Args("JSON.GET edited .named.{}", member->first), member->second};
    }
    const ptrdiff_t index = AnyIndex();
    std::string& value = *(list_.begin() + index);
    if (prng_.OneIn(2)) {
      return {Args("JSON.ARRINDEX edited $.list {}", value), std::to_string(index)};
    }
    value = FreshValue();
    return {Args("JSON.SET edited $.list[{}] {}", index, value), "OK"};
  }

  ExpectedEdit ReadAll() override { return {SplitArgs("JSON.GET edited"), Text()}; }

 private:
  using NamedValues = std::vector<std::pair<std::string, std::string>>;

  std::string FreshValue() {
    const std::string element = Fresh();
    if (element.ends_with('e')) return fmt::format("\"{}\\n\"", element);
    return prng_.OneIn(8) ? fmt::format("{{\"in\":[{}.5,true]}}", element) : element;
  }
  NamedValues::iterator AnyMember() {
    return named_.begin() + static_cast<ptrdiff_t>(prng_.Below(named_.size()));
  }
  std::string Text() const {
    Words members;
    for (const auto& member : named_) {
      members.push_back(fmt::format("\"{}\":{}", member.first, member.second));
    }
    return fmt::format(R"({{"list":[{}],"named":{{{}}}}})", fmt::join(list_, ","),
                       fmt::join(members, ","));
  }

  bool exists_ = false;
  int64_t names_ = 0;
  Words list_;
  NamedValues named_;
};

std::unique_ptr<EditModel> DrawEditModel(Prng& prng) {
  switch (prng.Below(4)) {
    case 0:
      return std::make_unique<EditedList>(prng);
    case 1:
      return std::make_unique<EditedSortedSet>(prng);
    case 2:
      return std::make_unique<EditedIntegerSet>(prng);
    default:
      return std::make_unique<EditedDocument>(prng);
  }
}

void PlayEdits(Site& site, Link& link, const std::vector<ExpectedEdit>& edits) {
  Commands commands;
  for (const ExpectedEdit& edit : edits) commands.push_back(edit.command);
  const std::vector<Reply> replies = link.Pipeline(commands);
  for (size_t i = 0; i < edits.size(); ++i) {
    const std::string key = "of " + Shown(commands[i]);
    site.Judge(CheckId::kRepliesTrue,
               Difference({{key, edits[i].reply}}, {{key, FlatText(replies[i])}}));
  }
}

// Edits the collection until its size has passed `target`.
void EditTowards(Site& site, Link& link, EditModel& model, size_t target) {
  constexpr size_t kEditsAtOnce = 12;
  const bool grows = model.size() < target;
  while (grows ? model.size() < target : model.size() > target) {
    std::vector<ExpectedEdit> edits;
    while (edits.size() < kEditsAtOnce) {
      const bool adds = model.size() == 0 || site.prng().OneIn(8) != grows;
      edits.push_back(adds ? model.Grow() : model.Shrink());
      if (model.size() > 0) edits.push_back(model.Touch());
    }
    PlayEdits(site, link, edits);
  }
  PlayEdits(site, link, {model.ReadAll()});
}

// Edits while the log is off and while it starts again. Once WAITAOF has confirmed the last edit, a power failure loses none.
void LoseLogAndPower(Site& site, Link& link, EditModel& model) {
  link.Call("CONFIG SET appendonly no");
  PlayEdits(site, link, {model.Grow(), model.Touch()});
  link.Call("CONFIG SET appendonly yes");
  PlayEdits(site, link, {model.Grow(), model.Touch()});
  PlayEdits(site, link, {{SplitArgs("WAITAOF 1 1 0"), "1 1"}});
  site.CutPower(0);
  site.Start(0);
  PlayEdits(site, link, {model.ReadAll()});
}

}  // namespace

void Edits(Site& site) {
  Link link(site, 0);
  AwaitReplica(site, 0, 1);
  for (int64_t round = 0; round < site.settings().rounds; ++round) {
    link.Call(site.Pick<std::string_view>({"FLUSHALL", "UNLINK edited"}));
    const std::unique_ptr<EditModel> model = DrawEditModel(site.prng());
    const auto largest = site.Pick<size_t>({400, 2500});
    EditTowards(site, link, *model, largest);
    CompareReplicas(site);
    const uint64_t event = site.prng().Below(3);
    if (event == 0) CompareAfterRestart(site);
    if (event == 1 && site.Option("appendonly", "no") == "yes") LoseLogAndPower(site, link, *model);
    EditTowards(site, link, *model, largest / 8);
    CompareReplicas(site);
  }
}

}  // namespace norn::scenarios::workloads
