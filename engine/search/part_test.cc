// What the nodes of a cluster exchange: definition tables, and the parts of queries.

#include "engine/search/part.h"

#include <gtest/gtest.h>

#include "engine/search/definition_table.h"
#include "engine/search/testing.h"

namespace norn::search {
namespace {

Catalog With(Catalog catalog, const std::string& name) {
  const auto definition = ParseDefinition(Line(name + " SCHEMA n NUMERIC").args());
  catalog.entries.push_back({.db = DbIndex{0},
                             .name = name,
                             .definition = std::make_shared<const Definition>(*definition)});
  return catalog;
}

TEST(DefinitionTable, MergesInAnyOrderAndKeepsADrop) {
  const DefinitionTable created = DefinitionTable::Changes({}, With({}, "a"), 1);
  const Catalog first = *created.ToCatalog({});
  Catalog aliased = first;
  aliased.entries[0].aliases = {"alias"};
  const DefinitionTable changes[] = {created, DefinitionTable::Changes(first, {}, 2),
                                     DefinitionTable::Changes(first, aliased, 3),
                                     DefinitionTable::Changes({}, With({}, "a"), 4)};
  DefinitionTable forward, backward;
  for (size_t i = 0; i < 4; ++i) {
    forward.Merge(changes[i]);
    backward.Merge(changes[3 - i]);
    EXPECT_EQ(forward.ToCatalog({})->entries.size(), i == 0 || i == 3 ? 1u : 0u);
  }
  EXPECT_TRUE(*DefinitionTable::Decode(forward.Encode()) == backward);
  EXPECT_TRUE(forward.Overrides(created));
  const CatalogEntry again = forward.ToCatalog(first)->entries[0];
  EXPECT_TRUE(again.aliases.empty());
  EXPECT_NE(StampOf(again), StampOf(first.entries[0]));
}

TEST(DefinitionTable, ForgetsTheOldestDrops) {
  Catalog many;
  for (size_t i = 0; i < DefinitionTable::kDroppedMax; ++i)
    many = With(std::move(many), "i" + std::to_string(i));
  const DefinitionTable newer = DefinitionTable::Changes(many, {}, 2);
  DefinitionTable definitions = DefinitionTable::Changes(With({}, "old"), {}, 1);
  definitions.Merge(newer);
  EXPECT_TRUE(definitions == newer);
}

// Snapshots hold these bytes.
TEST(DefinitionTable, HasAFixedFormat) {
  EXPECT_EQ(DefinitionTable::Changes({}, With({}, "x"), 7).Encode(),
            std::string("\1\0\1x\7\0\7\0\4\1x\6SCHEMA\1n\7NUMERIC", 28));
}

TEST(Part, NoPrefixOfAMessageIsAccepted) {
  PartAnswer answer{.counted = {"key"}, .targets = {{7, "node"}}, .payload = "rows"};
  answer.finished.Set(SlotId{16383});
  const std::string bytes = answer.Encode();
  EXPECT_EQ(PartAnswer::Decode(bytes)->Encode(), bytes);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(PartAnswer::Decode(bytes.substr(0, size)));
  }
}

}  // namespace
}  // namespace norn::search
