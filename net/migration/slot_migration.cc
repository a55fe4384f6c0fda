// The commands about slot migrations, and what both sides share: the journal, the list of what was.

#include "net/migration/slot_migration.h"
#include "engine/config/node_timeout.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/key_slot.h"
#include "engine/base/number.h"
#include "engine/command/replies.h"
#include "engine/command/table.h"
#include "engine/fiber/spawn.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

using cluster::ClusterCall;
using cluster::MigrationRow;
using cluster::NodeId;
using cluster::SlotSet;

namespace {

constexpr std::string_view kOnlyPrimaries = "Slot migration can only be used on primary nodes.";

// Returns why the slots cannot leave this node together; else empty.
std::string OwnerFault(const cluster::Topology& view, const SlotSet& slots) {
  const cluster::ClusterNode* common = nullptr;
  for (const SlotId slot : slots) {
    const cluster::ClusterNode* const owner = view.OwnerOf(slot);
    if (owner == nullptr) return fmt::format("Slot {} has no node served.", slot.value);
    if (common != nullptr && owner != common) return "Requested slots span multiple shards";
    common = owner;
  }
  return common == &view.self() ? "" : "Slots are not served by this node.";
}

// Reads pairs of numbers from words[at] on, up to a word that is no number. Returns what is wrong with them; else empty.
std::string ReadRanges(std::span<const std::string_view> words, size_t& at, SlotSet& slots) {
  std::vector<std::pair<int64_t, int64_t>> ranges;
  for (; at < words.size() && ParseInt64(words[at]); at += 2) {
    if (at + 1 == words.size()) return "No end slot for final slot range";
    const int64_t first = *ParseInt64(words[at]);
    const int64_t last = ParseInt64(words[at + 1]).value_or(-1);
    if (std::min(first, last) < 0 || std::cmp_greater_equal(std::max(first, last), kSlotCount)) {
      return "Invalid or out of range slot";
    }
    if (first > last) {
      return fmt::format("Start slot number {} is greater than end slot number {}", first, last);
    }
    if (!cluster::AddRange(fmt::format("{}-{}", first, last), slots)) {
      const auto earlier = std::ranges::find_if(
          ranges, [&](const auto& range) { return first <= range.second && range.first <= last; });
      CHECK(earlier != ranges.end());
      return fmt::format("Slot range {}-{} overlaps with previous range {}-{}.", first, last,
                         earlier->first, earlier->second);
    }
    ranges.emplace_back(first, last);
  }
  return slots.empty() ? "No slot ranges specified" : "";
}

}  // namespace

SlotMigrations::SlotMigrations(Node& node, Replication& replication, TlsEndpoint& tls,
                               PeerDirectory& peers, SlotMigrationHost& host)
    : context_(node, replication, peers, host, *this),
      exports_(context_, tls),
      imports_(context_, tls),
      key_moves_(context_, tls),
      key_discards_(context_, tls) {
  node.journal().Listen(this);
}

SlotMigrations::~SlotMigrations() = default;

bool SlotMigrations::Run(const ClusterCall& call) {
  switch (call.order) {
    case ClusterOrder::kMigrateSlots:
      Migrate(call);
      return true;
    case ClusterOrder::kGetSlotMigrations:
      Show(call);
      return true;
    case ClusterOrder::kCancelSlotMigrations:
      Cancel(call);
      return true;
    case ClusterOrder::kSyncSlots:
      if (WordIs(call.words[2], "ready")) AwaitFirstLease();
      if (!key_discards_.Run(call)) imports_.OnSync(call);
      return true;
    default:
      return false;
  }
}

// TAKE needs a lease, which the primary of a new shard lacks for a moment after its start and after its first replica has come.
void SlotMigrations::AwaitFirstLease() {
  constexpr Duration kWaitMax = Duration::Seconds(2);
  constexpr Duration kPoll = Duration::Millis(5);
  const Instant until = context_.Now() + kWaitMax;
  while (context_.Leads() && !context_.view().self().owns_slots() && !context_.MayWrite() &&
         context_.Now() < until) {
    context_.node.env().executor().Park(context_.Now() + kPoll);
  }
}

// ---- MIGRATESLOTS ----

std::string SlotMigrations::NewName() {
  return cluster::NodeId::Random(context_.node.env().entropy()).str();
}

// SLOTSRANGE start end [start end ...] NODE id, and again. False: the error is written.
bool SlotMigrations::ParseRequests(const ClusterCall& call, std::vector<MigrationRow>& rows) {
  const auto& words = call.words;
  const auto wrong = [&](std::string_view text) {
    call.reply.Error(fmt::format("ERR {}", text));
    return false;
  };
  const cluster::Topology& view = context_.member()->view();
  if (!view.self().is_primary()) return wrong(kOnlyPrimaries);
  SlotSet all;
  size_t at = 2;
  while (at < words.size()) {
    // valkey-cli 9.1 sends this word with a zero byte behind it.
    if (!WordIs(UpToNul(words[at++]), "slotsrange")) return wrong("syntax error");
    MigrationRow row{.exports = true};
    std::string fault = ReadRanges(words, at, row.slots);
    if (fault.empty()) fault = OwnerFault(view, row.slots);
    if (!fault.empty()) return wrong(fault);
    if (at + 1 >= words.size() || !WordIs(words[at], "node")) return wrong("syntax error");
    const std::optional<NodeId> id = NodeId::Parse(words[at + 1]);
    if (!id || view.Find(*id) == nullptr) {
      return wrong(fmt::format("{} node name: {}", id ? "Unknown" : "Invalid", words[at + 1]));
    }
    if (all.Intersects(row.slots)) return wrong("Slot ranges in migrations overlap");
    all |= row.slots;
    row.target = *id;
    rows.push_back(std::move(row));
    at += 2;
  }
  return true;
}

// Empty: it may begin.
std::string SlotMigrations::WhyNot(const MigrationRow& row) {
  const cluster::Topology& view = context_.member()->view();
  if (!view.self().is_primary()) return std::string(kOnlyPrimaries);
  const cluster::ClusterNode* target = view.Find(row.target);
  if (target == &view.self()) return "Target node can not be this node itself";
  if (!target->is_primary()) return "Target node is not a primary";
  if (target->told.witness) return "Target node is a witness (cluster-witness): it holds no data";
  if (target->told.endpoint_only) return "Target node has endpoint-only: it holds no data";
  if (std::string fault = OwnerFault(view, row.slots); !fault.empty()) return fault;
  if (Busy(row.slots)) return "I am already migrating one of these slots.";
  for (const auto& [slot, to] : context_.member()->slots().migrating()) {
    if (row.slots.Contains(slot)) return "Slots are being manually migrated (CLUSTER SETSLOT).";
  }
  return {};
}

bool SlotMigrations::Busy(const SlotSet& slots) const {
  const auto exports = [&](const auto& job) {
    return !job->machine.row().ended() && job->machine.row().slots.Intersects(slots);
  };
  const auto imports = [&](const auto& job) {
    return job->hidden && job->machine.row().slots.Intersects(slots);
  };
  return std::ranges::any_of(exports_.all(), exports) ||
         std::ranges::any_of(imports_.all(), imports);
}

void SlotMigrations::Migrate(const ClusterCall& call) {
  std::vector<MigrationRow> rows;
  if (!ParseRequests(call, rows)) return;
  for (const MigrationRow& row : rows) {
    const std::string why = WhyNot(row);
    if (!why.empty()) return call.reply.Error("ERR " + why);
  }
  for (MigrationRow& row : rows) {
    row.name = NewName();
    row.source = context_.member()->view().self().id;
    exports_.Begin(cluster::SlotExport(std::move(row)));
  }
  call.reply.Ok();
}

void SlotMigrations::Cancel(const ClusterCall& call) {
  // With ALL, it is no error that there are none.
  const bool all = call.words.size() == 3 && WordIs(call.words[2], "all");
  if (!all && call.words.size() != 2) return call.reply.Error("ERR syntax error");
  const auto ended = [](const auto& job) { return job->machine.row().ended(); };
  if (!all && std::ranges::all_of(exports_.all(), ended)) {
    return call.reply.Error("ERR No migrations ongoing");
  }
  for (const auto& job : exports_.all())
    job->machine.Abort("cancelled by CANCELSLOTMIGRATIONS", true);
  call.reply.Ok();
}

void SlotMigrations::TrimLog() {
  const auto most = static_cast<size_t>(context_.options().cluster_slot_migration_log_max_len);
  size_t ended = 0;
  std::erase_if(exports_.all(),
                [&](const auto& job) { return job->machine.row().ended() && ++ended > most; });
  std::erase_if(imports_.all(), [&](const auto& job) { return !job->hidden && ++ended > most; });
}

// ---- the journal ----

// Whether anybody needs it. Parks while that is changed.
void SlotMigrations::WatchJournal() {
  while (watching_) context_.turn.Wait(Instant::Never());
  const bool wanted =
      std::ranges::any_of(exports_.all(),
                          [](const auto& job) { return !job->machine.row().ended(); }) ||
      std::ranges::any_of(imports_.all(), [](const auto& job) { return job->machine.active(); });
  if (wanted == journaling_) return;
  watching_ = true;
  journaling_ = wanted;
  context_.node.journal_switch().Set(JournalSwitch::Reader::kMigration, wanted);
  watching_ = false;
  context_.turn.WakeAll();
}

void SlotMigrations::OnEffects(DbIndex db, std::string_view resp) {
  if (!journaling_) return;
  RespParser parser;
  CommandBatch batch;
  size_t consumed = 0;
  parser.Parse(resp, ParseLimits{}, SIZE_MAX, batch, &consumed);
  size_t at = 0;
  for (const ParsedCommand& command : batch.commands) {
    OnCommand(db, {&batch.words[command.first_word], command.word_count},
              resp.substr(at, command.request_bytes));
    at += command.request_bytes;
  }
}

void SlotMigrations::OnCommand(DbIndex db, Words words, std::string_view raw) {
  const CommandSpec* spec = ResolveCommand(words).spec;  // the subcommand has the key of XGROUP
  if (spec == nullptr) return;
  if (spec->Has(kWholeDbs)) {
    const std::string why = fmt::format("{} was called", spec->name);
    for (const auto& job : exports_.all()) job->machine.Abort(why, false);
    for (const auto& job : imports_.all()) job->machine.Drop(why);
    return;
  }
  const auto keys = FindKeys(*spec, words);
  if (!keys || keys->empty()) return;
  std::vector<size_t> positions;
  for (const KeyPosition& key : *keys) positions.push_back(key.word);
  exports_.OnEffect(db, words, positions, spec->Has(kLeavesDb), raw);
}

void SlotMigrations::Tick() {
  if (context_.ended) return;
  const bool primary = context_.member()->view().self().is_primary();
  const Duration silence = config::LongNodeTimeout(context_.options()) * 2 + Duration::Seconds(1);
  imports_.Tick(silence);
  if (primary) TakeUpGivenUp();
  if (primary && context_.Now() >= rejoin_from_) RejoinShard();
}

// A migration that is parked meanwhile might otherwise wake when this node is a primary again.
void SlotMigrations::OnFollow() {
  for (const auto& job : exports_.all())
    job->machine.Abort("this node is no longer a primary", false);
  for (const auto& job : imports_.all()) job->machine.Lose();
}

// This node was replaced while it had slots that its successor had not heard of: they came a moment before. Nobody else can
// claim them, so a shard would have two primaries for ever. They follow the others, with their keys, and then this node does.
void SlotMigrations::RejoinShard() {
  const cluster::Topology& view = context_.member()->view();
  const cluster::ClusterNode& self = view.self();
  if (!self.owns_slots()) return;
  for (const cluster::ClusterNode* other : view.MembersOf(self.shard)) {
    const bool leads = other != &self && other->is_primary() &&
                       (other->owns_slots() || !context_.MayWrite()) && other->term() > self.term();
    if (!leads || other->health != cluster::Health::kUp || other->told.norn_level == 0) continue;
    rejoin_from_ = context_.Now() + config::LongNodeTimeout(context_.options()) * 2;
    MigrationRow row{.name = NewName(), .exports = true, .slots = cluster::ToSet(self.slots)};
    row.source = self.id;
    row.target = other->id;
    if (!WhyNot(row).empty()) return;
    NORN_COVER("shard_rejoined");
    context_.log().Warning(
        "{} is now the primary of this shard; reassigning the {} remaining slots to it",
        other->id.view(), row.slots.count());
    exports_.Begin(cluster::SlotExport(std::move(row)));
    return;
  }
}

SlotMigrations::Grants SlotMigrations::OpenGrants() {
  Grants grants;
  for (const auto& [to, slots] : context_.member()->slots().GivenUp()) {
    for (const SlotId slot : slots) {
      const auto granted = context_.granted_at.find(slot);
      grants[{to, granted == context_.granted_at.end() ? 0 : granted->second}].Set(slot);
    }
  }
  return grants;
}

// What was given up before this process began, or before this node led its shard.
void SlotMigrations::TakeUpGivenUp() {
  for (const auto& [grant, slots] : OpenGrants()) {
    const bool known = context_.view().Find(grant.first) != nullptr;
    if (known && !Busy(slots)) exports_.BeginAsking(slots, grant.first, grant.second);
  }
}

void SlotMigrations::RepeatGrants() {
  for (const auto& [grant, slots] : OpenGrants()) {
    std::vector<std::string> room;
    std::vector<std::string_view> args = SlotOrder("GRANT", slots, grant.first.view(), room);
    const std::string epoch = fmt::format("{}", grant.second);
    args.insert(args.begin() + 4, epoch);
    context_.replication.AppendOrder(args);
  }
}

// ---- CLUSTER GETSLOTMIGRATIONS and INFO ----

void SlotMigrations::Show(const ClusterCall& call) {
  std::vector<const MigrationRow*> rows;
  for (const auto& job : exports_.all()) rows.push_back(&job->machine.row());
  for (const auto& job : imports_.all()) rows.push_back(&job->machine.row());
  const auto later = [](const MigrationRow* a, const MigrationRow* b) {
    return a->created_unix_s > b->created_unix_s;
  };
  std::ranges::stable_sort(rows, later);
  call.reply.Array(rows.size());
  const auto text = [&](std::string_view name, std::string_view value) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  };
  const auto number = [&](std::string_view name, int64_t value) {
    call.reply.Bulk(name);
    call.reply.Integer(value);
  };
  for (const MigrationRow* row : rows) {
    call.reply.Map(12);
    text("name", row->name);
    text("operation", row->exports ? "EXPORT" : "IMPORT");
    text("slot_ranges", cluster::RangesText(row->slots));
    text("target_node", row->target.view());
    text("source_node", row->source.view());
    number("create_time", row->created_unix_s);
    number("last_update_time", row->updated_unix_s);
    number("last_ack_time", row->acked_unix_s);
    text("state", cluster::MigrationStateName(row->state));
    text("message", row->message);
    number("cow_size", 0);
    number("remaining_repl_size", static_cast<int64_t>(row->remaining_bytes));
  }
}

std::string SlotMigrations::Info() const {
  SlotSet out, uncopied, in;
  size_t exports = 0;
  uint64_t queued_bytes = 0;
  for (const auto& job : exports_.all()) {
    if (job->machine.row().ended()) continue;
    ++exports;
    out |= job->machine.row().slots;
    uncopied |= job->copier.uncopied();
    queued_bytes += job->queue.bytes();
  }
  size_t imports = 0;
  for (const auto& job : imports_.all()) {
    if (!job->machine.active()) continue;
    ++imports;
    in |= job->machine.row().slots;
  }
  std::string lines;
  const auto add = [&](std::string_view name, const auto& value) {
    lines += fmt::format("{}:{}\r\n", name, value);
  };
  add("slot_migrations_out", exports);
  add("slot_migrations_out_slots", out.count());
  add("slot_migrations_out_slots_uncopied", uncopied.count());
  add("slot_migrations_out_bytes_unsent", queued_bytes);
  add("slot_migrations_in", imports);
  add("slot_migrations_in_slots", in.count());
  add("slot_migrations_done", context_.totals.done);
  add("slot_migrations_failed", context_.totals.failed);
  add("slot_migrations_cancelled", context_.totals.cancelled);
  add("slot_migrations_bytes_sent", context_.totals.sent_bytes);
  add("slot_migrations_bytes_received", context_.totals.received_bytes);
  add("slot_migrations_last_wait_ms", context_.totals.last_wait_ms);
  add("slot_migrations_last_error", context_.totals.last_error);
  return lines;
}

}  // namespace norn::net
