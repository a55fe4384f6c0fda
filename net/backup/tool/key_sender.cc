#include "net/backup/tool/key_sender.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/keyspace/effect_log.h"
#include "net/wire/address_text.h"

namespace norn::net::backup {
namespace {

constexpr size_t kPendingKeysMax = 4096;
constexpr size_t kPendingBytesMax = size_t{512} * 1024;  // a batch stays in the processor's cache

// The end of a RESTORE command.
std::string_view AfterPayload(bool replaces) {
  return replaces ? "\r\n$6\r\nABSTTL\r\n$7\r\nREPLACE\r\n" : "\r\n$6\r\nABSTTL\r\n";
}

using CommandWords = std::vector<std::string_view>;

// Returns the address in "ASK slot host:port"; empty for any other reply. `from` is the address of the node that
// replied.
std::string AskedAddress(std::string_view error, std::string_view from) {
  if (!error.starts_with("ASK ")) return {};
  const std::string_view place = error.substr(error.rfind(' ') + 1);
  const size_t colon = place.rfind(':');
  if (colon == std::string_view::npos) return {};
  const int64_t port = ParseInt64(place.substr(colon + 1)).value_or(0);
  if (colon == 0) return fmt::format("{}:{}", from.substr(0, from.rfind(':')), port);
  return AddressText(place.substr(0, colon), port);
}

// A permanent error outranks a transient one.
void KeepWorse(absl::Status* status, const absl::Status& other) {
  if (!other.ok() && (status->ok() || absl::IsUnavailable(*status))) *status = other;
}

}  // namespace

absl::Status KeySender::Add(const persist::RdbEntry& entry, std::string_view payload) {
  const Int64Text deadline(entry.deadline_ms == kNoDeadline ? 0 : entry.deadline_ms);
  Item item{.db = entry.db.value, .slot = KeySlot(entry.key)};
  item.command = fmt::format("*{}\r\n$7\r\nRESTORE\r\n${}\r\n{}\r\n${}\r\n{}\r\n${}\r\n",
                             replaces_ ? 6 : 5, entry.key.size(), entry.key, deadline.view().size(),
                             deadline.view(), payload.size());
  if (payload.size() >= kPendingBytesMax) {  // not copied: it is sent before this returns
    if (absl::Status status = Flush(); !status.ok()) return status;
    item.payload = payload;
    items_.push_back(std::move(item));
    absl::Status status = Flush();
    items_.clear();
    return status;
  }
  item.command.reserve(item.command.size() + payload.size() + AfterPayload(replaces_).size());
  item.command.append(payload).append(AfterPayload(replaces_));
  bytes_ += item.command.size();
  items_.push_back(std::move(item));
  const bool full = items_.size() >= kPendingKeysMax || bytes_ >= kPendingBytesMax;
  return full ? Flush() : absl::OkStatus();
}

absl::Status KeySender::Flush() {
  bytes_ = 0;
  Patience patience(env_, primaries_, tell_);
  absl::Status status = SendOnce();
  while (!status.ok() && patience.TriesAgain(status)) {
    status = primaries_.Refresh();
    if (status.ok()) status = SendOnce();
  }
  return status;
}

// Leaves in `items_` those that were not confirmed.
absl::Status KeySender::SendOnce() {
  std::map<std::string, Batch> batches;
  size_t buffers_used = 0;
  std::vector<Item> left;
  absl::Status status;
  for (Item& item : items_) {
    const auto owns = [&item](const Primary& primary) { return primary.slots.Contains(item.slot); };
    const auto owner = std::ranges::find_if(primaries_.list(), owns);
    if (owner == primaries_.list().end()) {
      status = absl::UnavailableError(fmt::format("slot {} has no owner", item.slot.value));
      left.push_back(std::move(item));
      continue;
    }
    const std::string asked_at = std::exchange(item.asked_at, {});
    const auto [found, is_new] = batches.try_emplace(asked_at.empty() ? owner->address : asked_at);
    Batch& batch = found->second;
    if (is_new && buffers_used < buffers_.size()) batch.bytes = std::move(buffers_[buffers_used++]);
    if (std::exchange(batch.db, item.db) != item.db) {
      AppendCommand(&batch.bytes, CommandWords{"SELECT", Int64Text(item.db).view()});
      batch.replies.push_back(nullptr);
    }
    if (!asked_at.empty()) {
      AppendCommand(&batch.bytes, CommandWords{"ASKING"});
      batch.replies.push_back(nullptr);
    }
    CHECK(item.payload.empty() || items_.size() == 1);
    batch.bytes.Append(item.command);
    batch.payload = item.payload;
    batch.replies.push_back(&item);
  }
  for (const auto& [address, batch] : batches) KeepWorse(&status, Send(address, batch));
  for (const auto& [address, batch] : batches) KeepWorse(&status, Collect(address, batch, &left));
  buffers_.clear();
  for (auto& [address, batch] : batches) {
    batch.bytes.Clear();
    buffers_.push_back(std::move(batch.bytes));
  }
  items_ = std::move(left);
  return status;
}

absl::Status KeySender::Send(const std::string& address, const Batch& batch) {
  absl::Status status = primaries_.Send(address, batch.bytes.view());
  if (batch.payload.empty()) return status;
  if (status.ok()) status = primaries_.Send(address, batch.payload);
  return status.ok() ? primaries_.Send(address, AfterPayload(replaces_)) : status;
}

absl::Status KeySender::Collect(const std::string& address, const Batch& batch,
                                std::vector<Item>* left) {
  absl::Status status;
  for (Item* const item : batch.replies) {
    const absl::StatusOr<Reply> reply = primaries_.Receive(address);
    if (reply.ok() && !reply->IsError()) continue;
    if (reply.ok() && reply->text.starts_with("BUSYKEY")) {
      ++kept_;
      continue;
    }
    if (reply.ok() && item == nullptr) {
      // Keys may be in the wrong database now.
      return absl::FailedPreconditionError(fmt::format("{}: {}", address, reply->text));
    }
    KeepWorse(&status, reply.ok() ? ErrorOfReply(address, reply->text) : reply.status());
    if (item == nullptr) continue;
    if (reply.ok()) item->asked_at = AskedAddress(reply->text, address);
    left->push_back(std::move(*item));
  }
  return status;
}

}  // namespace norn::net::backup
