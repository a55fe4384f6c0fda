#include "scenarios/testbed/operations/steps/list_recorder.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace norn::scenarios::workloads {

size_t ListRecorder::Begin(size_t tag, Instant now, std::optional<size_t> twin) {
  history_.writes.push_back(
      {.key = static_cast<KeyNumber>(tag), .node = kUnknownNode, .invoke_ns = now.ns});
  const auto id = static_cast<WriteId>(history_.writes.size());
  if (twin) history_.write_pairs.push_back({static_cast<WriteId>(*twin), id});
  return id;
}

void ListRecorder::End(size_t number, Fate fate, size_t node, Instant now, size_t length) {
  CHECK(number > 0 && number <= history_.writes.size());
  auto& write = history_.Write(static_cast<WriteId>(number));
  write.node = static_cast<NodeNumber>(node);
  if (fate == Fate::kRefused) write.outcome = Outcome::kRefused;
  if (fate != Fate::kAcknowledged) return;
  write.outcome = Outcome::kAcked;
  write.complete_ns = now.ns;
  write.length = static_cast<uint32_t>(length);
  const NodeView* const view = node == kUnknownNode ? nullptr : site_.host(node).view();
  write.imported = view != nullptr && view->importing().contains(history_.keys[write.key].slot);
}

void ListRecorder::NoteUndeclared(size_t number) {
  history_.Write(static_cast<WriteId>(number)).undeclared = true;
}

void ListRecorder::NoteOrder(size_t earlier, size_t later) {
  history_.pipelined.push_back({static_cast<WriteId>(earlier), static_cast<WriteId>(later)});
}

void ListRecorder::SawAt(size_t node, std::span<const size_t> numbers, Instant asked) {
  checker_.NoteHeld(static_cast<NodeNumber>(node),
                    std::vector<WriteId>(numbers.begin(), numbers.end()), asked);
}

bool ListRecorder::IsMember(size_t tag, size_t node) const {
  return site_.is_present(node) &&
         checker_.members().Is(static_cast<NodeNumber>(node), history_.keys[tag].slot);
}

void ListRecorder::Read(size_t tag, size_t node, std::span<const size_t> list, Instant asked) {
  Check({.key = static_cast<KeyNumber>(tag), .node = static_cast<NodeNumber>(node)}, list, asked,
        "");
}

void ListRecorder::ReadAtEndpoint(size_t tag, Source source, std::span<const size_t> list,
                                  Instant asked, std::string_view origin) {
  Check({.key = static_cast<KeyNumber>(tag),
         .node = kUnknownNode,
         .of_replica = source == Source::kAnyMember},
        list, asked, origin);
}

void ListRecorder::Check(ListRead read, std::span<const size_t> list, Instant asked,
                         std::string_view origin) {
  for (const size_t number : list) {
    if (number == 0 || number > history_.writes.size()) {
      if (checker_.MayBeCorrupt(read.key)) continue;
      return site_.Judge(CheckId::kOneOrder, fmt::format("{}invented: nobody wrote {} to tag {}",
                                                         origin, number, read.key));
    }
    read.list.push_back(static_cast<WriteId>(number));
  }
  read.invoke_ns = asked.ns;
  read.complete_ns = site_.Now().ns;
  history_.reads.push_back(std::move(read));
  std::vector<CheckTally*> passing;
  for (const CheckId check : {CheckId::kOneOrder, CheckId::kLossModel}) {
    CheckTally& tally = At(site_.checks(), check);
    ++tally.examined;
    if (tally.failures == 0) passing.push_back(&tally);
  }
  checker_.CheckNewReads();
  for (CheckTally* const tally : passing) {
    if (tally->failures == 0) continue;
    tally->message.insert(
        0, fmt::format("at {:.6f} s {}", (site_.Now() - Instant{0}).seconds(), origin));
  }
}

}  // namespace norn::scenarios::workloads
