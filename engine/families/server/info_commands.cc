// INFO.

#include <algorithm>

#include "engine/command/archive_control.h"
#include "engine/command/node_control.h"
#include "engine/command/replication_control.h"
#include "engine/command/usage_control.h"
#include "engine/config/config.h"
#include "engine/families/modules.h"
#include "engine/families/search_control.h"
#include "engine/families/server/info.h"
#include "engine/families/server/server_handlers.h"

namespace norn {

void UseInfo(NodeControl& node, const NodeStats& stats, WallTime now, Instant instant,
             InfoSections sections, const std::function<void(const InfoFacts&)>& use) {
  const auto wants = [sections](InfoSection section) { return (sections & Bit(section)) != 0; };
  const ReplicationView replication =
      wants(InfoSection::kReplication) ? node.replication().View() : ReplicationView();
  const std::string archive =
      node.archive() != nullptr && wants(InfoSection::kPersistence) ? node.archive()->Info() : "";
  ClusterControl* const cluster = node.cluster();
  use({.options = node.config().options,
       .stats = stats,
       .host = node.host(),
       .now = now,
       .instant = instant,
       .start_instant = node.start_instant(),
       .start_wall = node.start_wall(),
       .run_id = node.run_id(),
       .port = node.ListeningPortText(),
       .config_file = node.config().file,
       .replication = replication.info,
       .cluster =
           cluster != nullptr && wants(InfoSection::kCluster) ? cluster->Info() : std::string(),
       .archive = archive,
       .pause = node.clients().PauseInForce(),
       .threads = node.env().executor().Count(),
       .cluster_state = [cluster] { return cluster != nullptr ? cluster->State() : ""; }});
}

namespace handlers {

void Info(CommandContext& c) {
  const auto is_usage = [](std::string_view word) { return WordIs(word, "usage"); };
  if (c.node.usage() != nullptr && std::ranges::any_of(c.words, is_usage)) c.node.usage()->Share();
  const std::string search = SearchInfo(c);
  constexpr InfoSections kDetails = Bit(InfoSection::kCommandStats) |
                                    Bit(InfoSection::kLatencyStats) | Bit(InfoSection::kUsage) |
                                    Bit(InfoSection::kHotKeys);
  const auto words = c.words.subspan(1);
  const InfoSections sections = SectionsByName(words);
  // Health checks poll these two sections. They use no statistics, so no other thread is asked.
  const auto needs_no_stats = [](std::string_view word) {
    return WordIs(word, "replication") || WordIs(word, "cluster");
  };
  const StatsRequest request{.details = (sections & kDetails) != 0,
                             .from_summary = c.next != nullptr,
                             .only_partitions = sections == Bit(InfoSection::kKeyspace)};
  const NodeStats stats = !words.empty() && std::ranges::all_of(words, needs_no_stats)
                              ? NodeStats()
                              : c.node.GatherSomeStats(request);
  UseInfo(c.node, stats, c.now, c.instant, sections, [&](const InfoFacts& facts) {
    std::string text = InfoText(facts, sections);
    for (const std::string& more : {ModuleFigures(facts.stats.named, words), search}) {
      if (!text.empty() && !more.empty()) text += "\r\n";
      text += more;
    }
    c.reply.Verbatim("txt", text);
  });
}

}  // namespace handlers
}  // namespace norn
