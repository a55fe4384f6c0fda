#pragma once
// What a run of a single server with replicas (runner.cc) and one of a cluster (cluster_run.cc) have in common: a world with
// servers in it, faults, and a result.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "faults/injector.h"
#include "scenarios/testbed/checkers/outage_meter.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/trace/recorder.h"
#include "sim/world.h"

namespace norn::scenarios {

class WorldRun {
 protected:
  WorldRun(const Scenario& scenario, const ServerFactory& factory, const RunOptions& options);
  // The one who derives from it calls EndNodes first: fibers use what is his.
  ~WorldRun() = default;
  WorldRun(const WorldRun&) = delete;
  WorldRun& operator=(const WorldRun&) = delete;

  void EndNodes();

  // A server's log line.
  virtual void Hear(size_t server, env::LogLevel level, std::string_view line);

  // Servers are the first nodes of the world; this adds the next one.
  void AddServer(int64_t drift_ppm, const ServerOptions& options);
  std::vector<ServerHost*> Servers() const;
  // A fiber on a machine of its own.
  void StartOnNode(const std::string& name, std::function<void(env::Env& env)> body);
  // The first fiber of a client, which speaks TLS and logs in as the nodes' options ask.
  std::function<void(env::Env&)> AsClient(std::function<void(env::Env&)> body) const;
  // The cluster and its clients speak TLS only.
  bool SpeaksTls() const;
  // A server whose life ended by itself, or null.
  ServerHost* Failed() const;

  // Judges an error reply of the server at `address` by errors_justified, if it is a refusal.
  void JudgeRefusal(std::string_view address, std::string_view error, CheckTallies& checks) const;

  // Before every event: measures the outage. `primary`: the one that clients talk to; null: any that leads.
  void LookAtService(const ServerHost* primary = nullptr);
  // The faults are about to be healed.
  void NoteUnendedOutage() { result_.outages_unended = outage_.out() ? 1 : 0; }

  // Carries out RunOptions::injected_failure.
  void InjectFailure(CheckTallies& checks) const;
  // The first failure is the run's.
  void Fail(std::string check, std::string message);
  // What every result tells.
  void Summarise(const CheckTallies& checks);

  const Scenario& scenario_;
  const ServerFactory& factory_;
  const RunOptions& options_;
  RunResult result_;
  std::vector<std::unique_ptr<ServerHost>> hosts_;
  std::unique_ptr<faults::Injector> faults_;
  std::unique_ptr<Recorder> recorder_;  // only if a timeline is wanted
  const Drawn drawn_;
  // Last, so that it goes first: its fibers use all of the above.
  sim::World world_;

 private:
  sim::WorldOptions MakeWorld();
  bool MayHaveCause(size_t server, std::string_view code) const;
  bool AllSlotsTakeWrites();

  // Asking a loaded engine for its slots is costly, so they are counted once for each version of its routes.
  struct OwnSlots {
    std::pair<uint32_t, uint64_t> version{UINT32_MAX, 0};  // the node's life, and its routes
    size_t count = 0;
  };
  std::vector<OwnSlots> own_slots_;  // by server
  OutageMeter outage_;
  Instant service_at_{0};  // when to look again
};

}  // namespace norn::scenarios
