#pragma once
// What a loaded engine shows of its data and of synchronous replication, for the checks of recovery. It adds to abi.h, and has a version
// of its own.

#include <cstdint>

#include "engine/env/abi/abi.h"

namespace norn::abi {

inline constexpr uint32_t kInspectionVersion = 1;

extern "C" {

struct SyncFacts {
  uint64_t data_id;        // 0: none
  int64_t min_replicas;    // min-sync-replicas
  uint8_t lacks_replicas;  // the primary commits no writes for that reason
};

// One member of the latest in-sync set that the node has stored for a shard.
struct SyncMemberRow {
  Text shard;
  uint64_t term;
  uint64_t version;
  Text node;
  uint64_t data_id;
};

struct SyncMemberSink {
  void* to;
  void (*put)(void* to, SyncMemberRow row);
};

// Each is called between steps, with a node of Engine::make that has started, and changes nothing.
struct Inspection {
  uint8_t (*has_key)(void* node, int64_t db, Text key);
  // Puts each element of a list in database 0, or a string as one element.
  void (*elements)(void* node, Text key, TextSink sink);
  // These two require that the node is in a cluster.
  void (*sync_facts)(void* node, SyncFacts* facts);
  void (*sync_members)(void* node, SyncMemberSink sink);
};

}  // extern "C"

// Null: the shared object does not speak that version.
using InspectionOf = const Inspection* (*)(uint32_t version);
inline constexpr char kInspectionOf[] = "norn_inspection";

}  // namespace norn::abi
