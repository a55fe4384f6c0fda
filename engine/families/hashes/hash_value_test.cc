#include "engine/families/hashes/hash_value.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/types/testing.h"

namespace norn {
namespace {

class HashValueTest : public testing::Test {
 protected:
  bool Set(std::string_view name, std::string_view value,
           int64_t deadline_ms = Field::kNoDeadline) {
    KeyPlace place = room_.Place();
    return HashWriter(place, room_.rules()).Set(name, value, deadline_ms);
  }
  bool Erase(std::string_view name) {
    KeyPlace place = room_.Place();
    return HashWriter(place, room_.rules()).Erase(name);
  }
  HashReader Reader(int64_t now_ms = 0) { return HashReader(*room_.found(), now_ms); }
  std::string Get(std::string_view name, int64_t now_ms = 0) {
    const std::optional<HashField> field = Reader(now_ms).Find(name);
    return field ? field->value.ToString() : "(none)";
  }

  TypeRoom room_{ValueType::kHash};
};

TEST_F(HashValueTest, FieldsAreSetAndReplaced) {
  EXPECT_TRUE(Set("a", "1"));
  EXPECT_TRUE(Set("b", "text"));
  EXPECT_FALSE(Set("a", "2"));
  EXPECT_EQ(Get("a"), "2");
  EXPECT_EQ(Get("b"), "text");
  EXPECT_EQ(Get("1"), "(none)");  // a value is no name
  EXPECT_EQ(Reader().EncodingName(), "listpack");
  EXPECT_EQ(Reader().size(), 2u);
  EXPECT_EQ(room_.changes(), 3u);
}

TEST_F(HashValueTest, TheLimitsMakeATable) {
  room_.options().hash_max_listpack_entries = 2;
  Set("a", "1");
  Set("b", "2");
  EXPECT_EQ(Reader().EncodingName(), "listpack");
  Set("c", "3");
  EXPECT_EQ(Reader().EncodingName(), "hashtable");
  EXPECT_EQ(Get("a") + Get("b") + Get("c"), "123");
}

TEST_F(HashValueTest, ALongValueMakesATable) {
  Set("a", "1");
  Set("a", std::string(65, 'x'));
  EXPECT_EQ(Reader().EncodingName(), "hashtable");
  EXPECT_EQ(Get("a"), std::string(65, 'x'));
}

TEST_F(HashValueTest, AHashWithALongValueIsCompactWhileItIsSmall) {
  Set("a", std::string(3900, 'x'));
  EXPECT_FALSE(Reader().is_table());
  for (int i = 0; i < 40; ++i) Set("f" + std::to_string(i), "v");
  EXPECT_TRUE(Reader().is_table());
  EXPECT_EQ(Get("a"), std::string(3900, 'x'));
}

TEST_F(HashValueTest, TheLastFieldTakesTheKey) {
  Set("a", "1");
  EXPECT_FALSE(Erase("b"));
  EXPECT_TRUE(Erase("a"));
  EXPECT_FALSE(room_.found());
}

TEST_F(HashValueTest, AFieldPastItsDeadlineIsNotThere) {
  Set("a", "1", 100);
  Set("b", "2");
  EXPECT_EQ(Reader().EncodingName(), "hashtable");
  EXPECT_EQ(Get("a", 99), "1");
  EXPECT_EQ(Get("a", 100), "(none)");
  EXPECT_EQ(Reader(100).size(), 2u);
  size_t seen = 0;
  Reader(100).ForEach([&](const HashField& field) {
    EXPECT_EQ(field.name.ToString(), "b");
    ++seen;
  });
  EXPECT_EQ(seen, 1u);
  Prng prng(1);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(Reader(100).Random(prng)->name.ToString(), "b");
}

TEST_F(HashValueTest, DueFieldsAreErasedAndTheKeyWithTheLast) {
  for (int i = 0; i < 1000; ++i) Set("f" + std::to_string(i), "v", i < 900 ? 50 : 5000);
  size_t erased = 0;
  const auto count = [&](std::string_view) { ++erased; };
  const auto erase = [&](int64_t now_ms) {
    KeyPlace place = room_.Place();
    return HashWriter(place, room_.rules()).EraseDue(now_ms, 10, count);
  };
  for (int i = 0; i < 200; ++i) erase(50);
  EXPECT_EQ(erased, 900u);
  EXPECT_EQ(Reader().size(), 100u);
  for (int i = 0; i < 200; ++i) erase(5000);
  EXPECT_EQ(erased, 1000u);
  EXPECT_FALSE(room_.found());
}

RC_GTEST_PROP(HashValueProperty, DoesWhatAMapDoes, (uint64_t seed)) {
  Prng prng(seed);
  TypeRoom room(ValueType::kHash);
  room.options().hash_max_listpack_entries = static_cast<int64_t>(prng.Below(20));
  room.options().hash_max_listpack_value = static_cast<int64_t>(1 + prng.Below(10));
  std::map<std::string, std::string> plain;
  for (int change = 0; change < 200; ++change) {
    const std::string name = std::to_string(prng.Below(40));
    const std::string value(prng.Below(8), 'v');
    KeyPlace place = room.Place();
    HashWriter writer(place, room.rules());
    if (prng.OneIn(3)) {
      RC_ASSERT(writer.Erase(name) == (plain.erase(name) == 1));
    } else {
      RC_ASSERT(writer.Set(name, value) == !plain.contains(name));
      plain[name] = value;
    }
    RC_ASSERT(static_cast<bool>(room.found()) == !plain.empty());
    if (plain.empty()) continue;
    std::map<std::string, std::string> read;
    const HashReader reader(*room.found(), 0);
    reader.ForEach(
        [&](const HashField& field) { read[field.name.ToString()] = field.value.ToString(); });
    RC_ASSERT(read == plain);
    RC_ASSERT(reader.size() == plain.size());
    RC_ASSERT(reader.Find(name).has_value() == plain.contains(name));
  }
  room.db().CheckInvariants();
}

using TimedFields = std::map<std::string, std::pair<std::string, int64_t>>;

int64_t DrawFieldExpiry(Prng& prng) {
  if (prng.OneIn(20)) return INT64_MAX - static_cast<int64_t>(prng.Below(2));
  return prng.OneIn(2) ? Field::kNoDeadline : static_cast<int64_t>(prng.Below(300));
}

void ChangeTimedHash(Prng& prng, HashWriter& writer, TimedFields& plain) {
  const std::string name = std::to_string(prng.Below(30)) + (prng.OneIn(2) ? "" : "f");
  const int64_t time_ms = DrawFieldExpiry(prng);
  const uint64_t what = prng.Below(20);
  if (what < 3) {
    RC_ASSERT(writer.Erase(name) == (plain.erase(name) == 1));
  } else if (what < 7) {
    RC_ASSERT(writer.SetDeadline(name, time_ms) == plain.contains(name));
    if (plain.contains(name)) plain[name].second = time_ms;
  } else if (what == 7) {
    std::vector<std::pair<std::string, int64_t>> times;
    for (auto& [key, field] : plain) {
      if (prng.OneIn(2)) times.emplace_back(key, field.second = DrawFieldExpiry(prng));
    }
    writer.SetDeadlines(times);
  } else if (what == 8) {
    const auto now_ms = static_cast<int64_t>(prng.Below(300));
    writer.EraseDue(now_ms, 100, [&](std::string_view due) {
      const int64_t due_ms = plain.at(std::string(due)).second;
      RC_ASSERT(due_ms != Field::kNoDeadline && due_ms <= now_ms);
      plain.erase(std::string(due));
    });
  } else {
    const std::string value(prng.Below(prng.OneIn(30) ? 3000 : 20), 'v');
    RC_ASSERT(writer.Set(name, value, time_ms) == !plain.contains(name));
    plain[name] = {value, time_ms};
  }
}

RC_GTEST_PROP(HashValueProperty, KeepsTtlsInEveryForm, (uint64_t seed)) {
  Prng prng(seed);
  TypeRoom room(ValueType::kHash);
  room.options().hash_max_listpack_entries = static_cast<int64_t>(prng.Below(80));
  TimedFields plain;
  for (int change = 0; change < 150; ++change) {
    KeyPlace place = room.Place();
    HashWriter writer(place, room.rules());
    ChangeTimedHash(prng, writer, plain);
    room.db().CheckInvariants();
    RC_ASSERT(static_cast<bool>(room.found()) == !plain.empty());
    if (plain.empty()) continue;
    const auto now_ms = static_cast<int64_t>(prng.Below(300));
    const HashReader reader(*room.found(), now_ms);
    TimedFields live;
    size_t timed = 0;
    for (const auto& [name, field] : plain) {
      timed += field.second != Field::kNoDeadline ? 1 : 0;
      const bool lives = field.second == Field::kNoDeadline || field.second > now_ms;
      const std::optional<HashField> found = reader.Find(name);
      RC_ASSERT(found.has_value() == lives);
      if (found) RC_ASSERT(found->deadline_ms == field.second);
      RC_ASSERT(lives || room.db().field_expiry().HasDue(now_ms));
      if (lives) live[name] = field;
    }
    TimedFields read;
    reader.ForEach([&](const HashField& field) {
      read[field.name.ToString()] = {field.value.ToString(), field.deadline_ms};
    });
    RC_ASSERT(read == live);
    const std::optional<HashField> drawn = reader.Random(prng);
    RC_ASSERT(drawn.has_value() == !live.empty());
    if (drawn) RC_ASSERT(live.at(drawn->name.ToString()).second == drawn->deadline_ms);
    RC_ASSERT(reader.has_deadlines() == (timed > 0));
    RC_ASSERT(reader.HasFieldWithoutTtl() == (timed < plain.size()));
  }
}

}  // namespace
}  // namespace norn
