// A primary's part of a command that covers all shards (engine/command/slot_gather.h):
//
//   SLOTS._READ request (DBSIZE [RANDOMKEY] | INFO | KEYS pattern | SCAN cursor [option ...])
//   SLOTS._FLUSH request (FLUSHALL | FLUSHDB) [SYNC | ASYNC]
//
// The first two count keys. SLOTS._READ of a flush only reports the slots that SLOTS._FLUSH would cover. Which slots the node holds is read under the same tokens as the keys.
//
// An endpoint sends them with a node's rights. Its client's user needs the right to the inner command, or to RANDOMKEY if that is named.

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/hash.h"
#include "engine/base/knob.h"
#include "engine/base/work.h"
#include "engine/command/access.h"
#include "engine/command/access_control.h"
#include "engine/command/collection_scan.h"
#include "engine/command/errors.h"
#include "engine/command/table.h"
#include "engine/families/cluster_links.h"
#include "engine/families/search_control.h"
#include "engine/families/slot_erasure.h"
#include "engine/families/whole/part_codec.h"
#include "engine/families/whole/slot_scan.h"
#include "engine/families/whole/whole_handlers.h"

namespace norn::whole {
namespace {

// Of all open slots in one report. Keys beyond that are only counted, and count twice if they move between two answers.
constexpr size_t kMarkedKeysMax = 32 * 1024;
constexpr Knob kPartVisitsMax("scan-keys", 2048);

bool WrapsFlush(const CommandContext& c) {
  return WordIs(c.word(2), "flushall") || WordIs(c.word(2), "flushdb");
}

// Returns false after an error reply.
bool NeedClientRights(CommandContext& c) {
  if (c.session.endpoint.payer == nullptr) return true;  // no endpoint has sent it
  const bool names_command = WordIs(c.word(2), "dbsize") && c.count() > 3;
  const std::span<const std::string_view> args = c.words.subspan(names_command ? 3 : 2);
  const CommandSpec* const spec = FindCommand(args[0]);
  if (spec == nullptr) return c.reply.Error(kSyntaxError), false;
  // The session does not follow changes of this user.
  const std::string& name = c.session.endpoint.payer->name();
  const acl::UserRef user = acl::Find(c.node.access().users(), name);
  if (user == nullptr) {
    c.reply.Error("NOPERM User " + name + " is not known to the node that serves this command");
    return false;
  }
  const CommandLineOf line{*spec, args, c.session.db.value,
                           static_cast<uint32_t>(c.options.databases)};
  const acl::Verdict verdict = CheckAccess(*user, line);
  if (verdict.allowed()) return true;
  c.node.access().NoteDenial(
      c.session, *spec,
      {verdict.denial, acl::DenialContext::kTopLevel, DeniedObject(line, verdict), name});
  c.reply.Error("NOPERM " + DenialText(*user, line, verdict));
  return false;
}

class SlotPart {
 public:
  // Returns null after an error reply. It is on the heap because of its sets of slots.
  static std::unique_ptr<SlotPart> Begin(CommandContext& c, PeerLinks::Use use) {
    if (!NeedNodeRights(c) || !NeedClientRights(c)) return nullptr;
    auto part = std::make_unique<SlotPart>(c, use);
    if (ClusterLinksOf(c) == nullptr || !c.keys.map().slots) {
      c.reply.Error("ERR This node does not keep its keys by slot");
    } else if (!DecodeSlotRequest(c.word(1), &part->request_)) {
      c.reply.Error("ERR The request of a node is damaged");
    } else {
      part->slots_ = part->request_.slots;
      part->Narrow();
      return part;
    }
    return nullptr;
  }

  SlotPart(CommandContext& c, PeerLinks::Use use) : c_(c), inner_(c), use_(use) {
    inner_.words = c.words.subspan(2);
  }

  bool Is(std::string_view name) const { return WordIs(inner_.word(0), name); }

  void Count(bool every_db) {
    const uint32_t end = every_db ? c_.keys.shard(0).database_count() : c_.session.db.value + 1;
    for (uint32_t db = every_db ? 0 : c_.session.db.value; db < end; ++db) CountIn(DbIndex{db});
    ReplyCovered();
  }

  void Keys() {
    if (inner_.count() != 2) return c_.reply.Error(kSyntaxError);
    c_.reply.Array(2);
    FindCommand("keys")->handler(inner_);
    Narrow();  // KEYS lets others run
    Cover();
    c_.reply.Bulk(report_.Encode());
  }

  void Scan() {
    const auto number = inner_.count() < 2 ? std::nullopt : ParseScanCursor(inner_.word(1));
    const auto from = number ? ScanCursor::FromNumber(*number) : std::nullopt;
    if (!from) return c_.reply.Error("ERR invalid cursor");
    std::optional<ScanOptions> options = ReadScanOptions(inner_.words, c_.reply);
    if (!options) return;
    options->count = std::min(options->count, kPartVisitsMax.value());
    std::vector<std::string> keys;
    const bool invited = request_.invited.Contains(from->slot);
    ScanHeldSlots(c_, holding_, *from, invited, *options, &keys, &report_);
    c_.reply.Array(2);
    c_.reply.Array(keys.size());
    for (const std::string& key : keys) c_.reply.Bulk(key);
    c_.reply.Bulk(report_.Encode());
  }

  void Flush() {
    c_.effect.Nothing();
    ListIndexes();
    // A slot that arrived after the first round must not make the node flush its other slots again.
    if (slots_.empty() || !holding_.owned.IsSubsetOf(slots_)) {
      EraseSlots(c_, slots_, {.every_db = Is("flushall")});
      return ReplyCovered();
    }
    ByteBuffer bytes;
    ReplyWriter reply(bytes, Resp::k2);
    CommandContext flush{.words = inner_.words,
                         .spec = FindCommand(inner_.word(0)),
                         .reply = reply,
                         .session = c_.session,
                         .keys = c_.keys,
                         .moment = c_.moment,
                         .now = c_.now,
                         .instant = c_.instant,
                         .options = c_.options,
                         .node = c_.node,
                         .effect = c_.effect,
                         .memory = c_.memory,
                         .next = c_.next};
    flush.spec->handler(flush);
    if (reply.errors() > 0) return c_.reply.Error(kSyntaxError);
    c_.effect.Instead(inner_.words);
    ReplyCovered();
  }

  void ReplyCovered() {
    Cover();
    c_.reply.Array(2);
    c_.reply.Array(0);
    c_.reply.Bulk(report_.Encode());
  }

 private:
  // Leaves in slots_ those that the node holds now.
  void Narrow() {
    holding_ = ClusterLinksOf(c_)->Held(use_);
    slots_ &= holding_.owned | (holding_.importing & request_.invited);
  }

  void Cover() {
    report_.coverage.finished = slots_;
    for (const auto& [slot, target] : holding_.migrating) {
      if (report_.coverage.finished.Clear(SlotId{slot})) {
        report_.coverage.targets[SlotId{slot}] = target;
      }
    }
  }

  Keyspace& KeyspaceOf(SlotId slot) const { return c_.keys.shard(c_.keys.map().ShardOfSlot(slot)); }

  void CountIn(DbIndex index) {
    const auto has_keys = [index](const Keyspace* shard) {
      return shard->FindDb(index) != nullptr && shard->FindDb(index)->Size() > 0;
    };
    if (std::ranges::none_of(c_.keys.shards(), has_keys)) return;
    KeyCount& closed = report_.counts[index.value];
    for (const SlotId slot : slots_) {
      const Db* const db = KeyspaceOf(slot).FindDb(index);
      if (db == nullptr || db->CountInSlot(slot) == 0) continue;
      const KeyCount count{db->CountInSlot(slot), db->DeadlinesInSlot(slot)};
      if (holding_.migrating.contains(slot.value) || request_.invited.Contains(slot)) {
        report_.open[slot].counts[index.value] = count;
        Mark(*db, slot);
      } else {
        closed += count;
      }
    }
  }

  void Mark(const Db& db, SlotId slot) {
    if (marked_ + db.CountInSlot(slot) > kMarkedKeysMax) return;
    std::vector<uint64_t>& marks = report_.open[slot].marks[db.index().value];
    db.VisitSlot(slot, SIZE_MAX, [&](const Entry& entry) {
      marks.push_back(HashBytes(entry.key(), 0) << 1 | (entry.has_deadline() ? 1 : 0));
    });
    std::sort(marks.begin(), marks.end());
    marked_ += marks.size();
  }

  // One shard's flush keeps their definitions, which belong to the whole cluster. The endpoint drops them.
  void ListIndexes() {
    SearchControl* const search = SearchOf(c_);
    if (search == nullptr) return;
    const auto catalog = search->CurrentCatalog(HeldTokens::kAll);
    for (const search::CatalogEntry& entry : catalog->entries) {
      if (Is("flushall") || entry.db == c_.session.db)
        report_.indexes.emplace(entry.db.value, entry.name);
    }
  }

  CommandContext& c_;
  CommandContext inner_;  // with the args of the client's command
  const PeerLinks::Use use_;
  SlotRequest request_;
  PeerLinks::Holding holding_;
  SlotSet slots_;  // that were requested, and held all the time
  PartReport report_;
  size_t marked_ = 0;
};

}  // namespace
}  // namespace norn::whole

namespace norn::handlers {

void SlotsRead(CommandContext& c) {
  const bool tries_flush = whole::WrapsFlush(c);
  const auto part =
      whole::SlotPart::Begin(c, tries_flush ? PeerLinks::Use::kWrite : PeerLinks::Use::kRead);
  if (part == nullptr) return;
  if (tries_flush) return part->ReplyCovered();
  if (part->Is("dbsize")) return part->Count(/*every_db=*/false);
  if (part->Is("info")) return part->Count(/*every_db=*/true);
  if (part->Is("keys")) return part->Keys();
  if (part->Is("scan")) return part->Scan();
  c.reply.Error(kSyntaxError);
}

void SlotsFlush(CommandContext& c) {
  if (!whole::WrapsFlush(c)) return c.reply.Error(kSyntaxError);
  const auto part = whole::SlotPart::Begin(c, PeerLinks::Use::kWrite);
  if (part != nullptr) part->Flush();
}

}  // namespace norn::handlers
