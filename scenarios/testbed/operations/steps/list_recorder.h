#pragma once
// Records the writes and reads of the tags' lists in the run's history, where the checker of writes (checks/write_checker.h) finds
// them. Each hash tag has one list, and each attempt to write appends a number of its own.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "scenarios/testbed/checkers/cluster/write_checker.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

class ListRecorder {
 public:
  enum class Fate : uint8_t { kUnknown, kAcknowledged, kRefused };
  enum class Source : uint8_t { kPrimary, kAnyMember };

  // The references outlive this. The tags' lists are the first keys of `history`.
  ListRecorder(Site& site, ClusterHistory& history, WriteChecker& checker)
      : site_(site), history_(history), checker_(checker) {}

  // Returns the number to append. `twin`: the one before it, in the same transaction.
  size_t Begin(size_t tag, Instant now, std::optional<size_t> twin = std::nullopt);
  // `length`: of the list with this write; 0: not known.
  void End(size_t number, Fate fate, size_t node, Instant now, size_t length = 0);
  void EndAtEndpoint(size_t number, Fate fate, Instant now) {
    End(number, fate, kUnknownNode, now);
  }
  // A script makes the write without declaring its key.
  void NoteUndeclared(size_t number);
  // Both are of one tag, and were sent in this order on one connection.
  void NoteOrder(size_t earlier, size_t later);
  // The node had these numbers when it was asked.
  void SawAt(size_t node, std::span<const size_t> numbers, Instant asked);

  // Tells whether the node's shard owns or imports the tag's slot.
  bool IsMember(size_t tag, size_t node) const;

  // These check a list that has just been read. The message of a failure begins with `origin`.
  void Read(size_t tag, size_t node, std::span<const size_t> list, Instant asked);
  void ReadAtEndpoint(size_t tag, Source source, std::span<const size_t> list, Instant asked,
                      std::string_view origin = "");

 private:
  void Check(ListRead read, std::span<const size_t> list, Instant asked, std::string_view origin);

  Site& site_;
  ClusterHistory& history_;
  WriteChecker& checker_;
};

}  // namespace norn::scenarios::workloads
