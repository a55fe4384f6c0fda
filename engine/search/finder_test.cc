// Random queries on an index under random changes, against a model that looks at every document.

#include "engine/search/finder.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <climits>
#include <functional>
#include <map>
#include <set>

#include "engine/base/prng.h"
#include "engine/search/testing.h"

namespace norn::search {
namespace {

constexpr int64_t kNowMs = 1000;

struct Item {
  std::vector<int> numbers;
  std::vector<std::string> tags;
  int latitude = 0;
  std::vector<std::pair<int, int>> vectors;
  bool expired = false;

  int DistanceFromOrigin() const {
    int nearest = INT_MAX;
    for (const auto& [x, y] : vectors) nearest = std::min(nearest, x * x + y * y);
    return nearest;
  }
};

struct DrawnQuery {
  std::string text;
  std::function<bool(const Item&)> holds;
};

class FinderModel : public ::testing::TestWithParam<uint64_t> {
 protected:
  int Below(int bound) { return static_cast<int>(prng_.Below(static_cast<uint64_t>(bound))); }
  std::string Tag() {
    const int first = Below(4);
    return {static_cast<char>('a' + first), static_cast<char>('a' + Below(8))};
  }

  void Change() {
    const std::string key = fmt::format("k{}", Below(keys_));
    changed_.insert(key);
    if (prng_.OneIn(5)) {
      items_.erase(key);
      return index_.Erase(key, pace_);
    }
    Item item;
    Document document;
    document.fields.resize(definition_.fields.size());
    const auto add = [&](size_t field, const std::string& text) {
      ASSERT_TRUE(AddText(definition_.fields[field], text, &document.fields[field]));
    };
    for (int i = Below(3); i > 0; --i)
      add(0, std::to_string(item.numbers.emplace_back(Below(100))));
    for (int i = Below(3); i > 0; --i) add(1, " " + item.tags.emplace_back(Tag()) + ",");
    item.latitude = Below(60);
    add(2, fmt::format("10,{}", item.latitude));
    for (int i = !prng_.OneIn(8) ? 0 : GetParam() % 3 == 0 ? 1 : 1 + Below(4); i > 0; --i) {
      const int x = Below(100);
      const int y = item.vectors.emplace_back(x, Below(100)).second;
      document.fields[3].present = true;
      document.fields[3].bytes +=
          *definition_.fields[3].vector.space().FromNumbers(std::vector<double>{1.0 * x, 1.0 * y});
    }
    item.expired = prng_.OneIn(20) && GetParam() % 2 == 0;
    if (item.expired) document.deadline_ms = kNowMs;
    items_[key] = item;
    index_.Put(key, document, pace_);
  }

  DrawnQuery Leaf() {
    const int low = Below(100);
    const int high = low + Below(prng_.OneIn(2) ? 5 : 60);
    const std::string tag = Tag();
    const auto number = [](auto test) {
      return
          [test](const Item& i) { return std::any_of(i.numbers.begin(), i.numbers.end(), test); };
    };
    const auto tagged = [](auto test) {
      return [test](const Item& i) { return std::any_of(i.tags.begin(), i.tags.end(), test); };
    };
    switch (Below(9)) {
      case 0:
        return {fmt::format("@n:[{} {}]", low, high),
                number([=](int n) { return n >= low && n <= high; })};
      case 1:
        return {fmt::format("@n:[({} ({}]", low, high),
                number([=](int n) { return n > low && n < high; })};
      case 2:
        return {fmt::format("@n>={}", low), number([=](int n) { return n >= low; })};
      case 3:
        return {fmt::format("@t:{{ {} | AA }}", tag),
                tagged([=](const std::string& t) { return t == tag || t == "aa"; })};
      case 4:
        return {fmt::format("@t:{{{}*}}", tag[0]),
                tagged([=](const std::string& t) { return t[0] == tag[0]; })};
      case 5:
        return {fmt::format("@t:{{*{}}}", tag[1]),
                tagged([=](const std::string& t) { return t[1] == tag[1]; })};
      case 6:  // a degree of latitude has 111 km
        return {fmt::format("@g:[10 {} 250 km]", low % 60),
                [=](const Item& i) { return std::abs(i.latitude - low % 60) <= 2; }};
      case 7:
        return {fmt::format("@v:[VECTOR_RANGE {} $origin]", low * 50),
                [=](const Item& i) { return i.DistanceFromOrigin() <= low * 50; }};
      default:
        return {"ismissing(@n)", [](const Item& i) { return i.numbers.empty(); }};
    }
  }

  DrawnQuery Draw(int depth) {
    if (depth == 0 || prng_.OneIn(4))
      return prng_.OneIn(20) ? DrawnQuery{"*", [](const Item&) { return true; }} : Leaf();
    const DrawnQuery a = Draw(depth - 1);
    const DrawnQuery b = Draw(depth - 1);
    if (prng_.OneIn(5)) return {"-" + a.text, [=](const Item& i) { return !a.holds(i); }};
    if (prng_.OneIn(2)) {
      return {"(" + a.text + " " + b.text + ")",
              [=](const Item& i) { return a.holds(i) && b.holds(i); }};
    }
    return {"(" + a.text + "|" + b.text + ")",
            [=](const Item& i) { return a.holds(i) || b.holds(i); }};
  }

  Page Find(const std::string& text, std::optional<SortOrder> order, size_t offset, size_t count) {
    const Params params = {{"origin", {"\0\0", 2}}};
    const Selection selection{
        ParseQuery(text, definition_, params).value(), {}, order, offset, count};
    Page page = FindPage(index_, selection, kNowMs, scratch_, pace_);
    const Page resumed = FindInStretches(index_, selection, kNowMs, [this] { ++breaks_; });
    EXPECT_EQ(resumed.total, page.total);
    EXPECT_EQ(HitsOf(resumed), HitsOf(page));
    return page;
  }

  void CheckQuery() {
    const DrawnQuery query = Draw(3);
    SCOPED_TRACE(query.text);
    std::vector<std::string> keys;
    std::vector<int> firsts, distances;
    for (const auto& [key, item] : items_) {
      if (item.expired || !query.holds(item)) continue;
      keys.push_back(key);
      firsts.push_back(item.numbers.empty() ? -1 : item.numbers[0]);
      if (!item.vectors.empty()) distances.push_back(item.DistanceFromOrigin());
    }
    std::vector<std::string> found;
    for (const Hit& hit : Find(query.text, {}, 0, SIZE_MAX).hits) found.push_back(hit.key);
    std::sort(found.begin(), found.end());
    ASSERT_EQ(found, keys);
    ASSERT_EQ(Find(query.text, {}, 30, 40).total, keys.size());

    std::sort(firsts.rbegin(), firsts.rend());
    const Page page = Find(query.text, SortOrder{.descending = true}, 3, 20);
    ASSERT_EQ(page.total, keys.size());
    ASSERT_EQ(page.hits.size(), std::clamp<size_t>(keys.size(), 3, 23) - 3);
    for (size_t i = 0; i < page.hits.size(); ++i) {
      ASSERT_EQ(page.hits[i].sort_value.ToNumber().value_or(-1), firsts[3 + i]);
    }

    std::sort(distances.begin(), distances.end());
    distances.resize(std::min<size_t>(distances.size(), 5));
    std::vector<int> nearest;
    for (const Hit& hit : Find(query.text + "=>[KNN 5 @v $origin EF_RUNTIME 50]", {}, 0, 10).hits) {
      nearest.push_back(static_cast<int>(hit.distances.back().value()));
    }
    ASSERT_EQ(nearest, distances);
  }

  Prng prng_{GetParam()};
  const int keys_ = GetParam() < 4 ? 40 : 1500;
  const Definition definition_ = SampleDefinition();
  Index index_{definition_, ContendedSettings()};
  size_t breaks_ = 0;
  std::map<std::string, Item> items_;
  std::set<std::string> changed_;
  WalkScratch scratch_;
  Pace pace_;
};

TEST_P(FinderModel, FindsWhatTheModelFinds) {
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < keys_ / 3; ++i) Change();
    for (int i = 0; i < 15; ++i) ASSERT_NO_FATAL_FAILURE(CheckQuery());
  }
  EXPECT_TRUE(breaks_ > 100 || keys_ < 100) << breaks_;
  for (const auto& [key, item] : items_) index_.Erase(key, pace_);
  EXPECT_EQ(index_.RecordCount(), 0u);
}

TEST_P(FinderModel, ChangesBetweenStretchesLeaveOtherDocumentsCountedOnce) {
  for (int i = 0; i < keys_; ++i) Change();
  for (int i = 0; i < 20; ++i) {
    const DrawnQuery query = Draw(2);
    const Params params = {{"origin", {"\0\0", 2}}};
    Selection selection{ParseQuery(query.text, definition_, params).value(), {}, {}, 0, SIZE_MAX};
    if (i % 2 == 0) selection.order.emplace();
    const std::map<std::string, Item> before = items_;
    changed_.clear();
    const Page page = FindInStretches(index_, selection, kNowMs, [this] {
      for (int j = 0; j < 20; ++j) Change();
    });
    std::set<std::string> found;
    for (const Hit& hit : page.hits) ASSERT_TRUE(found.insert(hit.key).second) << hit.key;
    ASSERT_EQ(page.total, found.size());
    for (const auto& [key, item] : before) {
      if (changed_.contains(key)) continue;
      ASSERT_EQ(found.contains(key), !item.expired && query.holds(item)) << query.text;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, FinderModel, ::testing::Range<uint64_t>(0, 6));

}  // namespace
}  // namespace norn::search
