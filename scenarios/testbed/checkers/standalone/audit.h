#pragma once
// Reads a node back after each of its deaths, before any client may write again, and has the ledger judge it.
//
// A disk that lies, rots or fails a sync must still keep what was durable before its first such fault. The data must also remain a
// prefix, unless the damage can lie before the end of an AOF. Then the tick counters show how many of the durable writes are left.
// A flipped bit in the manifest may also cost the incremental file that its line names. The writes of a later life count again if the
// disk has had no fault since that life began.

#include <cstdint>
#include <map>
#include <string>

#include "engine/env/env.h"
#include "scenarios/testbed/clients/sim_client.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/spec/checks.h"

namespace norn::scenarios {

// What the options promise about answered writes, when the node or its machine dies.
struct DurabilityPromise {
  enum class Log : uint8_t { kOff, kNoSync, kEverySecond, kAlways };
  Log log = Log::kOff;
  // kEverySecond: how old an answered write is when it can no longer be lost.
  Duration window;
  // Syncs may take as long as they like: then the window ends with the last answer that was given.
  bool stuck = false;

  // From appendonly, appendfsync and no-appendfsync-on-rewrite.
  static DurabilityPromise Of(const ServerOptions& options, bool slow_disk);
  // Answered before this: kept by a node that died then. A process that dies leaves what its kernel has, and the log answers
  // nothing before the kernel has it; `machine`: the kernel died too.
  int64_t PromisedBefore(Instant died_at, bool machine, const PrefixChecker& ledger) const;
  // It was told to end, and has a log or save points: everything that was answered is kept.
  bool orderly_end_keeps = false;
  // The maximum distance of a flipped bit from the end of its file.
  int64_t rot_tail_bytes = 0;
};

class Audit {
 public:
  Audit(const DurabilityPromise& promise, ServerHost& server, SimClient& reader, uint32_t databases,
        RunRecord& record)
      : promise_(promise),
        server_(server),
        reader_(reader),
        databases_(databases),
        record_(record) {}

  // The node has died: clients stay away until it is read back. `in_order`: it was told to end.
  void NoteDeath(bool in_order = false);
  // Every death has been followed by a reading, or nothing can be asked any more.
  bool settled() const { return !due_; }

  // The body of the reader's fiber: reads whenever it is due. Never returns.
  void Run(env::Env& env);

 private:
  bool Read(env::Env& env, LedgerReading* reading);
  bool ReadDatabase(env::Env& env, uint32_t db, const std::vector<std::string>& keys,
                    LedgerReading* reading);
  void WatchDisk();
  void WatchManifest();
  uint64_t DiskFaults() const;
  bool MayHaveGap() const;
  std::string CheckDurableTicks(const LedgerReading& reading) const;
  std::string CheckLaterTicks(const LedgerReading& reading) const;
  void Judge(const LedgerReading& reading, Instant now);

  const DurabilityPromise promise_;
  ServerHost& server_;
  SimClient& reader_;
  const uint32_t databases_;
  RunRecord& record_;
  bool due_ = false;
  int64_t promised_before_ns_ = 0;
  int64_t promised_by_machine_ns_ = 0;  // if the machine dies too before the reading
  // Writes that were answered before this time were synced before the disk's first fault.
  int64_t durable_before_ns_ = 0;
  std::map<uint32_t, int64_t> durable_ticks_;  // of those writes, by database
  // The disk at the previous call of WatchManifest.
  int64_t watched_ns_ = 0;
  uint64_t bits_flipped_ = 0;
  std::string manifest_;
  // By line of the manifest: a time at which the manifest did not have the line yet.
  std::map<std::string, int64_t> unlisted_ns_;
  int64_t read_ns_ = 0;              // the time of the previous reading
  uint64_t faults_at_death_ = 0;     // DiskFaults at the latest death
  uint64_t faults_before_life_ = 0;  // DiskFaults at the death before the previous reading
  bool had_several_aofs_ = false;    // incremental files, at some death
  bool has_gap_ = false;             // the data is no prefix any more, and the disk is the cause
};

}  // namespace norn::scenarios
