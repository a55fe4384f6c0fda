#include "scenarios/testbed/checkers/standalone/audit.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "engine/base/number.h"
#include "net/wire/reply_parser.h"

namespace norn::scenarios {
namespace {

constexpr Duration kPoll = Duration::Millis(5);
constexpr size_t kKeysAtOnce = 100;
// What everysec may lose: a second, and a second more while a sync is stuck; then a turn of the loop and the sync.
constexpr Duration kEverySecond = Duration::Millis(1000);
constexpr Duration kStuckSync = Duration::Millis(1000);
constexpr Duration kTurn = Duration::Millis(200);
// A write that ticks takes at least this much of an AOF: MULTI, INCR and EXEC.
constexpr int64_t kTickBytesMin = 50;
constexpr std::string_view kAuditedAofDirectory = "appendonlydir";
constexpr std::string_view kAuditedManifest = "appendonlydir/appendonly.aof.manifest";

Operation Ask(uint32_t db, Words words) {
  Operation operation;
  operation.kind = OperationKind::kToken;
  operation.db = db;
  operation.commands.push_back(std::move(words));
  return operation;
}

}  // namespace

DurabilityPromise DurabilityPromise::Of(const ServerOptions& options, bool slow_disk) {
  DurabilityPromise promise;
  bool on = false;
  bool no_sync = false;  // while the log is rewritten, which may be at any time
  Log log = Log::kEverySecond;
  for (const auto& [name, value] : options) {
    if (name == "appendonly") on = value == "yes";
    if (name == "appendfsync" && value == "always") log = Log::kAlways;
    if (name == "appendfsync" && value == "everysec") log = Log::kEverySecond;
    if (name == "appendfsync" && value == "no") log = Log::kNoSync;
    if (name == "no-appendfsync-on-rewrite") no_sync = value == "yes";
    if (name == "save") promise.orderly_end_keeps = !value.empty();
  }
  promise.orderly_end_keeps |= on;
  if (no_sync) log = Log::kNoSync;
  promise.log = on ? log : Log::kOff;
  promise.stuck = slow_disk;
  promise.window = kEverySecond + kTurn + (slow_disk ? kStuckSync : Duration{0});
  return promise;
}

int64_t DurabilityPromise::PromisedBefore(Instant died_at, bool machine,
                                          const PrefixChecker& ledger) const {
  if (log != Log::kOff && !machine) return kNeverNs;
  switch (log) {
    case Log::kOff:
      return ledger.saved_before_ns();
    case Log::kNoSync:
      return 0;
    case Log::kEverySecond:
      return std::max<int64_t>(
          (stuck ? std::min(died_at.ns, ledger.last_answer_ns()) : died_at.ns) - window.ns, 0);
    case Log::kAlways:
      return kNeverNs;
  }
  return 0;
}

void Audit::NoteDeath(bool in_order) {
  record_.gate_closed = true;
  // Of deaths in a row the first counts, since nobody has written after it; but a process's may be followed by its machine's.
  if (!due_) {
    due_ = true;
    const Instant died_at = server_.died_at();
    const bool keeps_all = in_order && promise_.orderly_end_keeps;
    promised_before_ns_ =
        keeps_all ? kNeverNs : promise_.PromisedBefore(died_at, false, record_.ledger);
    promised_by_machine_ns_ =
        keeps_all ? kNeverNs : promise_.PromisedBefore(died_at, true, record_.ledger);
  }
  if (server_.machine_died()) promised_before_ns_ = promised_by_machine_ns_;
  faults_at_death_ = DiskFaults();
  const auto is_incremental = [](const std::string& path) { return path.ends_with(".incr.aof"); };
  had_several_aofs_ |=
      std::ranges::count_if(server_.disk().FilesIn(kAuditedAofDirectory), is_incremental) > 1;
}

uint64_t Audit::DiskFaults() const {
  const sim::DiskCounters& faults = server_.disk().counters();
  return faults.lies + faults.failed_syncs + faults.bits_flipped;
}

void Audit::WatchDisk() {
  if (!due_ && server_.serving() && DiskFaults() == 0) {
    const Instant now = server_.now();
    durable_before_ns_ = std::min(now.ns, promise_.PromisedBefore(now, true, record_.ledger));
  }
  if (promise_.rot_tail_bytes != 0) WatchManifest();
}

// The manifest has no checksum, and one bit turns an incremental file into a history file. The writes from before that file remain.
void Audit::WatchManifest() {
  const sim::SimDisk& disk = server_.disk();
  const int64_t previous_ns = std::exchange(watched_ns_, server_.now().ns);
  const uint64_t flips = disk.counters().bits_flipped;
  const bool has_flipped = std::exchange(bits_flipped_, flips) != flips;
  if (!disk.Exists(kAuditedManifest)) return;
  const std::string previous = std::exchange(manifest_, disk.Contents(kAuditedManifest));
  if (previous == manifest_) return;
  const Words lines = absl::StrSplit(manifest_, '\n');
  for (const std::string& line : lines) unlisted_ns_.try_emplace(line, previous_ns);
  if (!has_flipped) return;
  const Words previous_lines = absl::StrSplit(previous, '\n');
  for (const std::string& line : previous_lines) {
    if (!line.ends_with("type i") || std::ranges::count(lines, line) > 0) continue;
    durable_before_ns_ = std::min(durable_before_ns_, unlisted_ns_.at(line));
  }
  const std::map<uint32_t, int64_t> left = record_.ledger.TicksBetween(0, durable_before_ns_);
  for (auto& [db, ticks] : durable_ticks_)
    ticks = std::min(ticks, left.contains(db) ? left.at(db) : 0);
}

void Audit::Run(env::Env& env) {
  for (;;) {
    WatchDisk();
    const uint32_t deaths = server_.deaths();
    LedgerReading reading;
    if (due_ && server_.serving() && Read(env, &reading) && server_.deaths() == deaths) {
      Judge(reading, server_.now());
      due_ = false;
      record_.gate_closed = false;
    }
    env.executor().Park(env.clock().Now() + kPoll);
  }
}

bool Audit::Read(env::Env& env, LedgerReading* reading) {
  bool whole = reader_.Connect(env, 2);
  const std::map<uint32_t, std::vector<std::string>> keys = record_.ledger.Keys();
  for (uint32_t db = 0; whole && db < databases_; ++db) {
    const auto of_db = keys.find(db);
    whole = ReadDatabase(env, db, of_db == keys.end() ? std::vector<std::string>() : of_db->second,
                         reading);
  }
  reader_.Disconnect();
  return whole;
}

bool Audit::ReadDatabase(env::Env& env, uint32_t db, const std::vector<std::string>& keys,
                         LedgerReading* reading) {
  std::vector<std::string> names = {std::string(kTickKey)};
  names.insert(names.end(), keys.begin(), keys.end());
  std::vector<Operation> select = {Ask(db, {"SELECT", std::to_string(db)})};
  if (!reader_.Execute(env, &select) || select[0].reply != "+OK\r\n") return false;
  for (size_t from = 0; from < names.size(); from += kKeysAtOnce) {
    const size_t to = std::min(from + kKeysAtOnce, names.size());
    Words mget = {"MGET"};
    mget.insert(mget.end(), names.begin() + static_cast<ptrdiff_t>(from),
                names.begin() + static_cast<ptrdiff_t>(to));
    std::vector<Operation> ask = {Ask(db, std::move(mget))};
    if (!reader_.Execute(env, &ask)) return false;
    const std::optional<net::Reply> reply = net::ParseReply(ask[0].reply);
    if (!reply || reply->elements.size() != to - from) return false;  // -LOADING, for one
    for (size_t i = from; i < to; ++i) {
      const net::Reply& value = reply->elements[i - from];
      if (value.IsNull()) continue;
      if (i > 0) {
        reading->values[{db, names[i]}] = value.text;
      } else {
        reading->ticks[db] = ParseInt64(value.text).value_or(-1);
      }
    }
  }
  return true;
}

// A snapshot has a checksum. A sync that did nothing costs only the end of a file, but another file may follow that one.
bool Audit::MayHaveGap() const {
  const sim::DiskCounters& faults = server_.disk().counters();
  return server_.Unreliable() && promise_.log != DurabilityPromise::Log::kOff &&
         (faults.bits_flipped + faults.failed_syncs > 0 || had_several_aofs_);
}

// Each flipped bit may cost the writes from there to the end that its file had.
std::string Audit::CheckDurableTicks(const LedgerReading& reading) const {
  const int64_t excused = static_cast<int64_t>(server_.disk().counters().bits_flipped) *
                          ((promise_.rot_tail_bytes / kTickBytesMin) + 1);
  for (const auto& [db, durable] : durable_ticks_) {
    const int64_t left = reading.ticks.contains(db) ? reading.ticks.at(db) : 0;
    if (left + excused >= durable) continue;
    return fmt::format(
        "L5: the counter of database {} stands at {}, but {} was durable before the disk's first "
        "fault",
        db, left, durable);
  }
  return "";
}

// Damage that a start has already read cannot cost later writes. But a power failure can still undo a sync that did nothing.
std::string Audit::CheckLaterTicks(const LedgerReading& reading) const {
  const sim::DiskCounters& faults = server_.disk().counters();
  if (DiskFaults() != faults_before_life_ ||
      (server_.machine_died() && faults.lies + faults.failed_syncs > 0))
    return "";
  for (const auto& [db, promised] : record_.ledger.TicksBetween(read_ns_, promised_before_ns_)) {
    const int64_t left = reading.ticks.contains(db) ? reading.ticks.at(db) : 0;
    if (left >= promised) continue;
    return fmt::format(
        "L5: the counter of database {} stands at {}, but {} was promised after the disk's last "
        "fault",
        db, left, promised);
  }
  return "";
}

void Audit::Judge(const LedgerReading& reading, Instant now) {
  CheckTally& tally = At(record_.checks, CheckId::kDurablePrefix);
  PrefixChecker& ledger = record_.ledger;
  WatchDisk();
  // The ledger forgets the writes that a reading lacks, so this check comes first.
  const std::string later_wrong = server_.Unreliable() ? CheckLaterTicks(reading) : "";
  read_ns_ = now.ns;
  faults_before_life_ = faults_at_death_;
  std::string wrong;
  if (!has_gap_) {
    int64_t promised_ns = promised_before_ns_;
    if (server_.Unreliable()) {
      promised_ns = std::min(promised_ns, durable_before_ns_);
      durable_ticks_ = ledger.TicksBetween(0, promised_ns);
    }
    const uint64_t before = ledger.examined();
    wrong = ledger.Judge(reading, {.read_ns = now.ns, .promised_before_ns = promised_ns});
    tally.examined += ledger.examined() - before;
    has_gap_ = !wrong.empty() && MayHaveGap();
  }
  if (has_gap_) wrong = CheckDurableTicks(reading);
  if (wrong.empty()) wrong = later_wrong;
  if (wrong.empty()) return;
  tally.Fail("read back at " + std::to_string(static_cast<double>(now.ns) / 1e9) +
             " s after a death at " +
             std::to_string(static_cast<double>(server_.died_at().ns) / 1e9) + " s: " + wrong);
}

}  // namespace norn::scenarios
