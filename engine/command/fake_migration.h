#pragma once
// A MigrationControl for tests of handlers: keeps what it was told, and all but the keys that a test refuses arrive.

#include <set>
#include <string>
#include <vector>

#include "engine/command/migration_control.h"

namespace norn {

class FakeMigration : public MigrationControl {
 public:
  MigrationResult Migrate(const MigrationRequest& request) override {
    MigrationResult result{.arrived = {}, .error = error};
    moved.clear();
    for (const MovingKey& key : request.keys) {
      result.arrived.push_back(refused.count(std::string(key.key)) == 0);
      moved.emplace_back(key.key);
    }
    last = request;
    last.keys.clear();
    return result;
  }

  size_t cached_connections() const override { return cached; }
  bool IsInDoubt(SlotId /*slot*/, std::string_view key) override {
    return in_doubt.contains(std::string(key));
  }
  bool AdmitKey(SlotId /*slot*/, ClientId /*client*/) override { return admits; }
  void NoteWritten(SlotId /*slot*/, DbIndex /*db*/, std::string_view /*key*/) override {}

  size_t cached = 0;
  std::set<std::string> refused;
  std::set<std::string> in_doubt;
  bool admits = true;
  std::string error;
  MigrationRequest last;
  std::vector<std::string> moved;
};

}  // namespace norn
