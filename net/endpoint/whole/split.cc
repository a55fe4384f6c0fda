#include "net/endpoint/whole/split.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "net/endpoint/whole/raw_replies.h"

namespace norn::net::endpoint {
namespace {

// The args after the items, which every call repeats: the path of JSON.MGET.
size_t CommonArgsOf(const CommandSpec& spec) { return static_cast<size_t>(-1 - spec.last_key); }

struct SplitItem {
  auto operator<=>(const SplitItem&) const = default;

  uint16_t slot;
  size_t index;
};

// Returns the items in the order of the calls.
std::vector<SplitItem> ItemsBySlot(const CommandSpec& spec,
                                   std::span<const std::string_view> args) {
  const auto step = static_cast<size_t>(spec.key_step);
  std::vector<SplitItem> items((args.size() - 1 - CommonArgsOf(spec)) / step);
  for (size_t i = 0; i < items.size(); ++i) items[i] = {KeySlot(args[1 + i * step]).value, i};
  std::sort(items.begin(), items.end());
  return items;
}

// Returns false if no call has failed.
bool ReplyFailure(const CommandSpec& spec, std::span<const Call> calls, ReplyWriter& reply) {
  const auto failed = std::ranges::find_if(calls, &Call::failed);
  if (failed == calls.end()) return false;
  const std::string_view error = ErrorOfReply(failed->reply).value_or(kUnexpectedReply);
  const bool may_have_written = std::ranges::any_of(calls, [](const Call& call) {
    return !call.failed() || call.reply.starts_with("-UNCOMMITTED");
  });
  if (spec.Has(kWrite) && may_have_written && !error.starts_with("UNCOMMITTED")) {
    reply.Error(fmt::format("UNCOMMITTED The command ran for some of its keys only: {}", error));
  } else {
    reply.Error(error);
  }
  return true;
}

void MergeCounts(std::span<const Call> calls, ReplyWriter& reply) {
  int64_t sum = 0;
  for (const Call& call : calls) {
    const std::optional<int64_t> count = IntegerOfReply(call.reply);
    if (!count) return reply.Error(kUnexpectedReply);
    sum += *count;
  }
  reply.Integer(sum);
}

void MergeElements(const std::vector<SplitItem>& items, std::span<const Call> calls,
                   ReplyWriter& reply) {
  std::vector<std::string_view> merged(items.size());
  size_t taken = 0;
  for (const Call& call : calls) {
    const auto elements = ElementsOfReply(call.reply);
    if (!elements || elements->size() > items.size() - taken) return reply.Error(kUnexpectedReply);
    for (const std::string_view element : *elements) merged[items[taken++].index] = element;
  }
  if (taken < items.size()) return reply.Error(kUnexpectedReply);
  reply.Array(merged.size());
  for (const std::string_view element : merged) reply.Raw(element);
}

}  // namespace

bool HasWholeItems(const CommandSpec& spec, std::span<const std::string_view> args) {
  return (args.size() - 1 - CommonArgsOf(spec)) % static_cast<size_t>(spec.key_step) == 0;
}

void SplitBySlot(const CommandSpec& spec, std::span<const std::string_view> args,
                 std::vector<Call>* calls) {
  CHECK(HasWholeItems(spec, args));
  const auto step = static_cast<size_t>(spec.key_step);
  const std::span<const std::string_view> common = args.last(CommonArgsOf(spec));
  const std::vector<SplitItem> items = ItemsBySlot(spec, args);
  for (size_t at = 0; at < items.size();) {
    Call call{.to = Target::Slot(SlotId{items[at].slot}), .args = {args[0]}};
    for (; at < items.size() && items[at].slot == call.to.slot.value; ++at) {
      const std::span<const std::string_view> item = args.subspan(1 + items[at].index * step, step);
      call.args.insert(call.args.end(), item.begin(), item.end());
    }
    call.args.insert(call.args.end(), common.begin(), common.end());
    calls->push_back(std::move(call));
  }
}

void MergeSplit(const CommandSpec& spec, std::span<const std::string_view> args,
                std::span<const Call> calls, ReplyWriter& reply) {
  CHECK(!calls.empty());
  if (ReplyFailure(spec, calls, reply)) return;
  const std::string& first = calls.front().reply;
  if (first.starts_with(':')) return MergeCounts(calls, reply);
  if (first.starts_with('*')) return MergeElements(ItemsBySlot(spec, args), calls, reply);
  reply.Raw(first);
}

}  // namespace norn::net::endpoint
