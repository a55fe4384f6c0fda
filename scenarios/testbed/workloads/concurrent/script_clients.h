#pragma once
// The clients of the drill `script`. Each function runs in a fiber of its own until the stage is calm or has ended.

#include <cstddef>
#include <string>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

class ScriptClients {
 public:
  explicit ScriptClients(Stage& stage) : stage_(stage), site_(stage.site) {}

  // Writes to one tag now and then, so that an outage shows; until the end. A varied writer also writes drawn keys, and does not
  // pause just before a step.
  void KeepWriting(size_t tag);
  // Asks one node which writes it holds; until the end.
  void Probe(size_t node);
  // One of the scenario's clients: by its number a writer, a reader, or one with other commands; until the calm. With a
  // `[workload]`, a client that follows it.
  void Work(size_t number);

  // Reads the tag's list at its primary, and has it judged. Returns whether it was read.
  bool Audit(TagClient& tag_client, size_t tag);

  // Reads all lists of the workload once more.
  void AuditWorkload();

 private:
  bool HasWorkload() const;
  ClusterClient MakeClient(size_t number);
  void Write(TagClient& tag_client, size_t tag);
  void WriteDrawnKey(TagClient& tag_client, size_t tag);
  Duration SteadyPause();
  void Chatter();
  Duration Timeout();

  Stage& stage_;
  Site& site_;
};

}  // namespace norn::scenarios::workloads
