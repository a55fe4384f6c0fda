// DBSIZE, KEYS, RANDOMKEY, FLUSHALL and FLUSHDB over all slots. Each primary answers for one moment, but not for the same one.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "engine/base/status.h"
#include "engine/command/errors.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/key_tally.h"
#include "net/endpoint/whole/raw_replies.h"
#include "net/endpoint/whole/slot_calls.h"
#include "net/endpoint/whole/whole_commands.h"

namespace norn::net::endpoint {
namespace {

// Others run after so many keys of an answer.
constexpr size_t kKeysMergedAtOnce = 16 * 1024;

uint64_t KeysInAllDbs(const whole::KeyCounts& counts) {
  uint64_t keys = 0;
  for (const auto& [db, count] : counts) keys += count.keys;
  return keys;
}

// The keys of the answers to KEYS, each once.
class KeyList {
 public:
  explicit KeyList(Hub& hub)
      : executor_(hub.state().env.executor()), budget_(hub.state().node.NewBudget()) {}

  absl::Status Add(const SlotRequest& request, const PartAnswer& answer) {
    const SlotCoverage& coverage = answer.report.coverage;
    // An owner's answer replaces an earlier one.
    std::erase_if(open_, [&](const auto& open) {
      return request.slots.Contains(open.first) && !request.invited.Contains(open.first);
    });
    size_t merged = 0;
    for (const std::string_view key : answer.keys) {
      if (++merged % kKeysMergedAtOnce == 0) executor_.Yield();
      if (!budget_->Take(key.size())) return absl::AbortedError(budget_->error());
      const SlotId slot = KeySlot(StringOfReply(key).value_or(""));
      if (coverage.targets.contains(slot)) {
        open_[slot].emplace(key);
      } else if (coverage.finished.Contains(slot)) {
        request.invited.Contains(slot) ? void(open_[slot].emplace(key)) : Append(key);
      }
    }
    return absl::OkStatus();
  }

  void Reply(ReplyWriter& reply) {
    for (const auto& [slot, keys] : open_) {
      for (const std::string& key : keys) Append(key);
    }
    reply.Array(count_);
    reply.Raw(bytes_);
  }

 private:
  void Append(std::string_view key) {
    bytes_ += key;
    ++count_;
  }

  env::Executor& executor_;
  const std::unique_ptr<RequestBudget> budget_;
  std::string bytes_;
  size_t count_ = 0;
  std::map<SlotId, std::set<std::string>> open_;  // of slots that move key by key
};

// Draws a node, the more keys it has the likelier, and takes it out. Requires one with keys.
NodeId TakeDrawnNode(std::map<NodeId, uint64_t>& keys_by_node, uint64_t random) {
  uint64_t total = 0;
  for (const auto& [node, keys] : keys_by_node) total += keys;
  auto drawn = keys_by_node.begin();
  for (uint64_t at = random % total; at >= drawn->second; ++drawn) at -= drawn->second;
  return keys_by_node.extract(drawn).key();
}

using IndexNames = decltype(whole::PartReport::indexes);

// As a flush of one server does.
absl::Status DropFlushedIndexes(Request& request, const IndexNames& indexes) {
  Session& session = request.session();
  const absl::Cleanup restore = [&session, db = session.db] { session.db = db; };
  for (const auto& [db, name] : indexes) {
    session.db = DbIndex{db};  // a call runs in the client's database
    Call call{.to = Target::PrimaryOf(SlotId{0}), .args = {"FT.DROPINDEX", name}, .as_node = true};
    request.Ask({&call, 1}, Instant::Never());
    const std::optional<std::string_view> error = ErrorOfReply(call.reply);
    const bool was_gone =
        error && (error->starts_with("ERR Unknown index") || *error == "Unknown Index name");
    if (error && !was_gone) return absl::AbortedError(std::string(*error));
  }
  return absl::OkStatus();
}

}  // namespace

void AnswerDbSize(Request& request) {
  const std::string_view args[] = {"DBSIZE"};
  KeyTally tally;
  const absl::Status status =
      GatherParts(request, {args}, [&](const SlotRequest& slots, PartAnswer& answer) {
        tally.Add(slots, answer.report);
        return absl::OkStatus();
      });
  if (!status.ok()) return request.reply().Error(MessageOf(status));
  request.reply().Integer(static_cast<int64_t>(KeysInAllDbs(tally.counts())));
}

void AnswerKeys(Request& request) {
  const std::string_view args[] = {"KEYS", request.args()[1]};
  KeyList list(request.hub());
  const absl::Status status = GatherParts(
      request, {args},
      [&](const SlotRequest& slots, PartAnswer& answer) { return list.Add(slots, answer); });
  if (!status.ok()) return request.reply().Error(MessageOf(status));
  list.Reply(request.reply());
}

void AnswerRandomKey(Request& request) {
  const std::string_view args[] = {"DBSIZE", "RANDOMKEY"};
  std::map<NodeId, uint64_t> keys_by_node;
  const absl::Status status =
      GatherParts(request, {args}, [&](const SlotRequest&, PartAnswer& answer) {
        uint64_t keys = KeysInAllDbs(answer.report.counts);
        for (const auto& [slot, open] : answer.report.open) keys += KeysInAllDbs(open.counts);
        if (keys > 0) keys_by_node[answer.node] += keys;
        return absl::OkStatus();
      });
  if (!status.ok()) return request.reply().Error(MessageOf(status));
  // All keys of a node may turn out to have expired.
  while (!keys_by_node.empty()) {
    const NodeId node = TakeDrawnNode(keys_by_node, request.hub().state().env.entropy().Next());
    Call call{.to = Target::Node(node), .args = {request.args()[0]}};
    request.Ask({&call, 1}, Instant::Never());
    if (const auto error = ErrorOfReply(call.reply)) return request.reply().Error(*error);
    if (StringOfReply(call.reply)) return request.reply().Raw(call.reply);
  }
  request.reply().Null();
}

void AnswerFlush(Request& request) {
  std::vector<std::string_view> args(request.args().begin(), request.args().end());
  args[0] = request.spec().name;
  const bool has_mode = args.size() == 2 && (WordIs(args[1], "sync") || WordIs(args[1], "async"));
  if (args.size() > 1 && !has_mode) return request.reply().Error(kSyntaxError);
  // So that nothing is deleted while a shard is known to be away.
  absl::Status status = GatherParts(
      request, {args}, [](const SlotRequest&, PartAnswer&) { return absl::OkStatus(); });
  if (!status.ok()) return request.reply().Error(MessageOf(status));
  IndexNames indexes;
  status = GatherParts(request, {.args = args, .flushes = true},
                       [&](const SlotRequest&, PartAnswer& answer) {
                         indexes.merge(answer.report.indexes);
                         return absl::OkStatus();
                       });
  if (status.ok()) status = DropFlushedIndexes(request, indexes);
  if (status.ok()) return request.reply().Ok();
  const std::string_view error = MessageOf(status);
  if (error.starts_with("UNCOMMITTED")) return request.reply().Error(error);
  request.reply().Error(fmt::format("UNCOMMITTED Some shards may have been flushed: {}", error));
}

}  // namespace norn::net::endpoint
