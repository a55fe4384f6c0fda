#include "net/replication/upstream_record.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/number.h"

namespace norn::net {

std::optional<config::ReplicaOf> ParseUpstream(std::string_view text) {
  if (text.empty()) return config::ReplicaOf();
  const size_t blank = text.find(' ');
  if (blank == 0 || blank > UINT8_MAX) return std::nullopt;
  const std::string_view host = text.substr(0, blank);
  const std::optional<uint64_t> port = ParseUint64(text.substr(blank + 1));
  const bool printable = std::ranges::all_of(host, [](char c) { return c > ' ' && c <= '~'; });
  if (!printable || !port || *port == 0 || *port > UINT16_MAX) return std::nullopt;
  return config::ReplicaOf{.host = std::string(host), .port = static_cast<int64_t>(*port)};
}

std::string TextOfUpstream(const config::ReplicaOf& server) {
  return server.host.empty() ? "" : fmt::format("{} {}", server.host, server.port);
}

std::optional<UpstreamRecord> UpstreamRecord::Parse(std::string_view text) {
  const std::vector<std::string> fields =
      absl::StrSplit(std::string(text), absl::ByAnyChar(" \n"), absl::SkipEmpty());
  if (fields.empty()) return UpstreamRecord();
  if (fields.size() != 2 && fields.size() != 6) return std::nullopt;
  const std::optional<config::ReplicaOf> server = ParseUpstream(fields[0] + " " + fields[1]);
  if (!server) return std::nullopt;
  UpstreamRecord record{.server = *server};
  if (fields.size() == 2) return record;

  const std::string& flags = fields[3];
  std::optional<TermHistory> source = TermHistory::Parse(fields[5]);
  if (fields[2] != "1" || !source) return std::nullopt;
  if (flags.size() != 3 || flags.find_first_not_of("01") != std::string::npos) return std::nullopt;
  if (fields[4] != "-") record.own_id = fields[4];
  if (!std::ranges::all_of(record.own_id, absl::ascii_isalnum)) return std::nullopt;
  record.at_endpoint = flags[0] == '1';
  record.forced = flags[1] == '1';
  record.hands_over = flags[2] == '1';
  record.source = *std::move(source);
  return record;
}

std::string UpstreamRecord::StandbyText() const {
  if (*this == UpstreamRecord{.server = server}) return {};
  return fmt::format("1 {:d}{:d}{:d} {} {}", at_endpoint, forced, hands_over,
                     own_id.empty() ? "-" : own_id, source.text());
}

std::string UpstreamRecord::FileText() const {
  const std::string standby = StandbyText();
  return fmt::format("{}\n{}{}", TextOfUpstream(server), standby, standby.empty() ? "" : "\n");
}

void UpstreamRecord::Retarget(const config::ReplicaOf& to, bool force) {
  if (to.host.empty()) {
    *this = {};
    return;
  }
  // `at_endpoint` stays, or a mistyped address would lift the guard and allow a promotion without FORCE.
  if (to != server || force) hands_over = false;
  server = to;
  forced = force;
}

std::string_view UpstreamRecord::WhyNoFullSync(StreamOffset last_write, const TermHistory& theirs,
                                               StreamOffset their_end) const {
  if (forced) return {};
  if (source.entries().empty()) return "its keys are not known to be a copy of that shard";
  if (theirs.shard() != source.shard()) return "another shard answers at that address";
  const bool may_lose = last_write == 0 ? theirs.Origin() != source.Origin()
                                        : source.WouldLoseWrites(last_write, theirs, their_end);
  return may_lose ? "the source lacks writes that it had before" : "";
}

}  // namespace norn::net
