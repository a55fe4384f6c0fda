#pragma once
// The text of INFO as sections and fields, and the sum of those of several shards. Pure.

#include <string>
#include <string_view>
#include <vector>

namespace norn::net::endpoint {

struct InfoPage {
  struct Field {
    std::string name;
    std::string value;
  };
  struct Section {
    // Returns null if there is no such field.
    std::string* Find(std::string_view name);

    std::string title;
    std::vector<Field> fields = {};
  };

  static InfoPage Parse(std::string_view text);
  std::string Text() const;
  // Returns null if there is no such section.
  Section* Find(std::string_view title);

  std::vector<Section> sections;
};

// Tells whether an endpoint replies the section for all shards.
bool IsSectionOfShards(std::string_view title);

// Returns the fields of those sections that count what a node's own clients do. For a node that owns no slots: of a replica, all that
// its primary's stream causes is left out.
InfoPage ClientFigures(const InfoPage& node, bool is_replica);

// Returns those sections, with each field combined over `shards`. Counts and sizes are added, and ratios averaged. Of the state of
// persistence the worst is taken, and of any other text that of the first shard.
InfoPage TotalOfShards(const std::vector<InfoPage>& shards);

}  // namespace norn::net::endpoint
