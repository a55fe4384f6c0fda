#include "engine/families/whole/slot_scan.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/hash.h"
#include "engine/command/arguments.h"

namespace norn::whole {
namespace {

constexpr int kCursorSlotBits = 14;
constexpr int kPositionShift = kCursorSlotBits + 1;
constexpr int kFingerprintShift = kPositionShift + ScanCursor::kPositionBits;
constexpr uint32_t kPositionCount = uint32_t{1} << ScanCursor::kPositionBits;
constexpr uint32_t kFingerprintMax = (uint32_t{1} << ScanCursor::kFingerprintBits) - 1;
static_assert(kSlotCount == 1 << kCursorSlotBits);
static_assert(kFingerprintShift + ScanCursor::kFingerprintBits == 53);

// The bits of a cursor of Db::Scan that a position lacks.
constexpr int kFineBits = Db::kScanCursorBits - ScanCursor::kPositionBits;

class SlotWalk {
 public:
  SlotWalk(CommandContext& c, const PeerLinks::Holding& holding, const ScanOptions& options,
           std::vector<std::string>& keys, PartReport& report)
      : c_(c), holding_(holding), options_(options), keys_(keys), report_(report) {}

  void AsOwner(ScanCursor from) {
    for (uint32_t slot = from.slot.value; slot < kSlotCount; ++slot) {
      const ScanCursor at =
          slot == from.slot.value ? from : ScanCursor{SlotId{static_cast<uint16_t>(slot)}};
      if (!holding_.owned.Contains(at.slot)) return FinishEmptySlots(slot);
      if (report_.visited >= options_.count && !IsEmpty(at.slot)) return;
      const auto open = holding_.migrating.find(at.slot.value);
      if (open != holding_.migrating.end()) return AsSource(at, open->second);
      if (!Walk(Resumed(at, Fingerprint("")))) return;
      report_.coverage.finished.Set(at.slot);
    }
  }

  void AsTarget(ScanCursor from) {
    if (!holding_.importing.Contains(from.slot)) return;
    if (from.position != 0 && from.fingerprint != Fingerprint("")) {
      report_.cursor = ScanCursor{from.slot}.ToNumber();
      return;
    }
    from.fingerprint = Fingerprint("");
    if (Walk(from)) report_.coverage.finished.Set(from.slot);
  }

 private:
  uint32_t Fingerprint(std::string_view target) const {
    const uint64_t hash = HashBytes(target, HashBytes("scan", c_.keys.map().hash_seed));
    return static_cast<uint32_t>(hash % kFingerprintMax) + 1;
  }

  static ScanCursor Resumed(const ScanCursor& at, uint32_t fingerprint) {
    return {at.slot, false, at.fingerprint == fingerprint ? at.position : 0, fingerprint};
  }

  Db* DbOf(SlotId slot) const {
    return c_.keys.shard(c_.keys.map().ShardOfSlot(slot)).FindDb(c_.session.db);
  }

  bool IsEmpty(SlotId slot) const {
    const Db* const db = DbOf(slot);
    return db == nullptr || db->CountInSlot(slot) == 0;
  }

  void FinishEmptySlots(uint32_t first) {
    for (const SlotId slot : holding_.owned) {
      if (slot.value < first || holding_.migrating.contains(slot.value)) continue;
      if (IsEmpty(slot)) report_.coverage.finished.Set(slot);
    }
  }

  void AsSource(ScanCursor at, const std::string& target) {
    const uint32_t fingerprint = Fingerprint(target);
    const bool walked = at.at_target && (at.position != 0 || at.fingerprint == fingerprint);
    if (!walked) {
      if (!Walk(Resumed(at, fingerprint))) return;
      at = {at.slot, true, 0, fingerprint};
    }
    report_.cursor = at.ToNumber();
    report_.coverage.targets[at.slot] = target;
  }

  // Returns true at the end of the slot. Otherwise the report has the cursor.
  bool Walk(ScanCursor at) {
    if (IsEmpty(at.slot)) return true;
    Db& db = *DbOf(at.slot);
    const size_t wanted = options_.count - std::min<size_t>(report_.visited, options_.count - 1);
    std::vector<const Entry*> entries;
    if (at.position == 0 && db.CountInSlot(at.slot) <= wanted) {
      db.VisitSlot(at.slot, wanted, [&](const Entry& entry) { entries.push_back(&entry); });
      at.position = kPositionCount;
    } else {
      at.position = Collect(db, at, wanted, &entries);
    }
    List(db, entries);
    if (at.position == kPositionCount) return true;
    report_.cursor = at.ToNumber();
    return false;
  }

  // Collects the entries from `at` up to a later position, and returns that.
  uint32_t Collect(const Db& db, const ScanCursor& at, size_t wanted,
                   std::vector<const Entry*>* entries) const {
    const uint64_t base = uint64_t{at.slot.value} << Db::kScanCursorBits;
    uint64_t next = base | uint64_t{at.position} << kFineBits;
    uint32_t end = at.position;
    while (end == at.position) {
      next = db.Scan(next, wanted, [&](const Entry& entry) { entries->push_back(&entry); });
      const bool is_inside = next > base && next >> Db::kScanCursorBits == at.slot.value;
      end = is_inside ? static_cast<uint32_t>((next - base) >> kFineBits) : kPositionCount;
    }
    // Db::Scan stops at a finer point than a position can tell, or in a later slot.
    std::erase_if(*entries, [&](const Entry* entry) {
      const Key key = c_.keys.MakeKey(entry->key());
      return key.slot != at.slot || key.hash >> (64 - ScanCursor::kPositionBits) >= end;
    });
    return end;
  }

  void List(Db& db, const std::vector<const Entry*>& entries) {
    report_.visited += entries.size();
    std::vector<std::string> expired;
    for (const Entry* entry : entries) {
      if (!options_.filter.Names(*entry)) continue;
      const bool has_expired = entry->ExpiredAt(c_.moment.expired_up_to_ms());
      (has_expired ? expired : keys_).emplace_back(entry->key());
    }
    for (const std::string& key : expired) db.FindKey(c_.keys.MakeKey(key), WithoutTouch(c_));
  }

  CommandContext& c_;
  const PeerLinks::Holding& holding_;
  const ScanOptions& options_;
  std::vector<std::string>& keys_;
  PartReport& report_;
};

}  // namespace

std::optional<ScanCursor> ScanCursor::FromNumber(uint64_t number) {
  if (number >> kFingerprintShift > kFingerprintMax) return std::nullopt;
  return ScanCursor{.slot = SlotId{static_cast<uint16_t>(number % kSlotCount)},
                    .at_target = (number >> kCursorSlotBits & 1) != 0,
                    .position = static_cast<uint32_t>((number >> kPositionShift) % kPositionCount),
                    .fingerprint = static_cast<uint32_t>(number >> kFingerprintShift)};
}

uint64_t ScanCursor::ToNumber() const {
  CHECK(position < kPositionCount);
  CHECK(fingerprint <= kFingerprintMax);
  return uint64_t{fingerprint} << kFingerprintShift | uint64_t{position} << kPositionShift |
         uint64_t{at_target} << kCursorSlotBits | slot.value;
}

void ScanHeldSlots(CommandContext& c, const PeerLinks::Holding& holding, ScanCursor from,
                   bool invited, const ScanOptions& options, std::vector<std::string>* keys,
                   PartReport* report) {
  CHECK(options.count > 0);
  SlotWalk walk(c, holding, options, *keys, *report);
  invited && !holding.owned.Contains(from.slot) ? walk.AsTarget(from) : walk.AsOwner(from);
}

}  // namespace norn::whole
