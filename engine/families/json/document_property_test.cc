// A document after any changes is what the tree in obvious code is.

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/prng.h"
#include "engine/families/json/document.h"
#include "engine/families/json/measure.h"
#include "engine/families/json/printer.h"
#include "engine/families/json/testing_json.h"

namespace norn::json {
namespace {

using reference::DrawJson;
using reference::Json;
using reference::TextOf;

std::string Text(const Document& document) {
  std::string text;
  Print(document.root(), document.keys(), {}, &text);
  return text;
}

class Twins {
 public:
  explicit Twins(uint64_t seed) : prng_(seed), json_(DrawJson(prng_, 4)) {
    document_.Replace({}, Packed(json_));
  }

  void Check() {
    RC_ASSERT(Text(document_) == TextOf(json_));
    RC_ASSERT(BytesOf(document_.root()) > 0u);
  }

  void Step() {
    Place place;
    Json* node = Descend(&place);
    const uint64_t size = node->items.size();
    const uint64_t action = prng_.Below(node->IsContainer() ? 5 : 1);
    if (action == 0 || (action == 1 && size == 0)) {
      const Json value = DrawJson(prng_, 3);
      document_.Replace(place, Packed(value));
      *node = value;
    } else if (action == 1) {
      const uint64_t first = prng_.Below(size);
      const uint64_t count = prng_.Between(1, static_cast<int64_t>(size - first));
      document_.Erase(place, first, count);
      const auto begin = node->items.begin() + static_cast<ptrdiff_t>(first);
      node->items.erase(begin, begin + static_cast<ptrdiff_t>(count));
    } else {
      Add(place, node);
    }
  }

  void CompareCopy() {
    const std::unique_ptr<Object> copy = document_.Copy();
    document_.Replace({}, kNullBytes);
    RC_ASSERT(Text(static_cast<const Document&>(*copy)) == TextOf(json_));
    while (!copy->FreeSome(3)) {
    }
    document_.Replace({}, Packed(json_));
  }

 private:
  std::string Packed(const Json& json) {
    json::Packed packed;
    RC_ASSERT(document_.Parse(TextOf(json), kAnyDepth, &packed) == ParseResult::kOk);
    return packed.bytes;
  }

  // To any value, the root too.
  Json* Descend(Place* place) {
    Json* node = &json_;
    while (node->IsContainer() && !node->items.empty() && !prng_.OneIn(4)) {
      const uint64_t at = prng_.Below(node->items.size());
      auto& [key, value] = node->items[at];
      place->push_back(node->type == '{' ? document_.KeyOf(key) : static_cast<uint32_t>(at));
      node = &value;
    }
    return node;
  }

  void Add(const Place& place, Json* node) {
    const Json value = DrawJson(prng_, 2);
    if (node->type == '[') {
      const uint64_t at = prng_.Below(node->items.size() + 1);
      document_.InsertElement(place, at, Packed(value));
      node->items.insert(node->items.begin() + static_cast<ptrdiff_t>(at), {"", value});
      return;
    }
    const std::string key = "k" + std::to_string(prng_.Below(500));
    document_.SetMember(place, document_.KeyOf(key), Packed(value));
    if (Json* member = node->Member(key)) {
      *member = value;
    } else {
      node->items.emplace_back(key, value);
    }
  }

  Prng prng_;
  Json json_;
  Document document_;
};

RC_GTEST_PROP(JsonDocument, IsWhatTheTreeIs, (uint64_t seed)) {
  Twins twins(seed);
  twins.Check();
  for (int i = 0; i < 60; ++i) {
    twins.Step();
    twins.Check();
  }
  twins.CompareCopy();
  twins.Check();
}

// Grows an object over many pieces and shrinks it again, so that its index sees every kind of change.
RC_GTEST_PROP(JsonDocument, FindsTheMembersOfALargeObjectThroughChanges, (uint64_t seed)) {
  constexpr uint64_t kNames = 120;
  constexpr int kSteps = 600;
  Prng prng(seed);
  ParseResult result{};
  const std::unique_ptr<Document> document = Document::Of("{}", kAnyDepth, &result);
  std::vector<std::pair<uint32_t, std::string>> members;
  for (int step = 0; step < kSteps; ++step) {
    const uint32_t key = document->KeyOf(std::to_string(prng.Below(kNames)));
    auto member = std::ranges::find(members, key, &std::pair<uint32_t, std::string>::first);
    const std::string text(prng.Below(600), static_cast<char>('a' + step % 26));
    if (prng.Below(10) < (step < kSteps / 2 ? 2U : 9U)) {
      RC_ASSERT(document->EraseAt({key}) == (member != members.end()));
      if (member != members.end()) members.erase(member);
    } else if (member != members.end() && prng.OneIn(2)) {
      RC_ASSERT(document->AppendToString({key}, text) == member->second.append(text).size());
    } else {
      document->SetMember({}, key, document->PackedString(text));
      if (member == members.end()) member = members.emplace(member, key, "");
      member->second = text;
    }
    Items items(document->root());
    for (const auto& [name, value] : members) {
      const bool is_next = items.Next() && items.key() == name && items.value().String() == value;
      if (!is_next || document->Find({name}).token() != items.value().token()) RC_FAIL(value);
    }
    RC_ASSERT(CountItems(document->root()) == members.size());
  }
}

TEST(JsonDocument, ForgetsOnlyTheNamesOfATextThatIsRefused) {
  Document document;
  for (uint32_t key = 0; key < 100; ++key) {
    json::Packed packed;
    ASSERT_EQ(document.Parse(R"({"a":1,"b":2,"c":)", kAnyDepth, &packed), ParseResult::kNotJson);
    ASSERT_EQ(document.keys().Find("b"), std::nullopt);
    ASSERT_EQ(document.KeyOf(std::to_string(key)), key);
  }
  for (uint32_t key = 0; key < 100; ++key)
    EXPECT_EQ(document.keys().Find(std::to_string(key)), key);
}

}  // namespace
}  // namespace norn::json
