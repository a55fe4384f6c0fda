// CLIENT TRACKING and what belongs to it: clients that cache what they read, and are told when it changes. And MONITOR, whose clients
// are told of everything.
//
// TRACKING with BCAST runs under every token (Placement::kAllShards): a client that listens to prefixes is known to each shard before it is
// answered, so that it misses nothing.

#include <algorithm>
#include <span>
#include <utility>

#include "engine/base/check.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/families/pubsub/pubsub_handlers.h"
#include "engine/pubsub/invalidations.h"
#include "engine/pubsub/remote_answers.h"

#include <fmt/format.h>

namespace norn::handlers {
namespace {

// Finds the client that is told in this one's place. False: the error is written.
bool ReadRedirect(CommandContext& c, size_t at, ClientTracking& tracking) {
  if (tracking.redirect.value != 0) {
    c.reply.Error("ERR A client can only redirect to a single other client");
    return false;
  }
  const std::optional<int64_t> id = IntegerAt(c, at);
  if (!id) return false;
  const ClientId target{static_cast<uint64_t>(*id)};
  if (c.session.endpoint.remote_answers != nullptr && c.session.endpoint.remote_answers->redirect) {
    tracking.redirect = target;
    tracking.redirect_node = c.session.endpoint.remote_answers->redirect->node;
    tracking.redirect_executor = c.session.endpoint.remote_answers->redirect->executor;
    return true;
  }
  if (const std::optional<uint32_t> executor = c.node.clients().Pin(target)) {
    tracking.redirect = target;
    tracking.redirect_executor = *executor;
    return true;
  }
  c.reply.Error("ERR The client ID you want redirect to does not exist");
  return false;
}

// False: the error is written.
bool ReadOptions(CommandContext& c, ClientTracking& tracking) {
  for (size_t at = 3; at < c.count(); ++at) {
    const std::string_view word = c.word(at);
    const bool more = at + 1 < c.count();
    if (WordIs(word, "redirect") && more) {
      if (!ReadRedirect(c, ++at, tracking)) return false;
    } else if (WordIs(word, "bcast")) {
      tracking.broadcast = true;
    } else if (WordIs(word, "optin")) {
      tracking.opt_in = true;
    } else if (WordIs(word, "optout")) {
      tracking.opt_out = true;
    } else if (WordIs(word, "noloop")) {
      tracking.no_loop = true;
    } else if (WordIs(word, "prefix") && more) {
      tracking.prefixes.emplace_back(c.word(++at));
    } else {
      c.reply.Error(kSyntaxError);
      return false;
    }
  }
  return true;
}

bool Overlap(std::string_view a, std::string_view b) {
  return a.starts_with(b) || b.starts_with(a);
}

// Returns the position of the first added prefix that overlaps with any other, or added.size(). In sorted order, all texts that begin with
// a prefix follow it directly.
size_t FirstOverlapping(std::span<const std::string> added, std::span<const std::string> before) {
  std::vector<std::pair<std::string_view, size_t>> sorted;
  sorted.reserve(added.size() + before.size());
  for (size_t i = 0; i < added.size(); ++i) sorted.emplace_back(added[i], i);
  for (const std::string& prefix : before) sorted.emplace_back(prefix, added.size());
  std::ranges::sort(sorted);
  size_t first = added.size();
  for (size_t shortest = 0, at = 1; at < sorted.size(); ++at) {
    if (sorted[at].first.starts_with(sorted[shortest].first)) {
      first = std::min({first, sorted[shortest].second, sorted[at].second});
    } else {
      shortest = at;
    }
  }
  return first;
}

// A key that two prefixes match would be told of twice. Empty: none do.
std::string OverlapText(std::span<const std::string> added, std::span<const std::string> before) {
  const size_t first = FirstOverlapping(added, before);
  if (first == added.size()) return {};
  const auto overlaps = [&](const std::string& other) { return Overlap(added[first], other); };
  if (const auto other = std::ranges::find_if(before, overlaps); other != before.end()) {
    return fmt::format(
        "ERR Prefix '{}' overlaps with an existing prefix '{}'. Prefixes for a single client must "
        "not overlap.",
        added[first], *other);
  }
  const std::span<const std::string> later = added.subspan(first + 1);
  const auto other = std::ranges::find_if(later, overlaps);
  CHECK(other != later.end());
  return fmt::format(
      "ERR Prefix '{}' overlaps with another provided prefix '{}'. Prefixes for a single client "
      "must not overlap.",
      added[first], *other);
}

// Whether the options go together, and with what the client does already. Empty: they do.
std::string RefusalOf(const ClientTracking& wanted, const ClientTracking* now) {
  if (!wanted.broadcast && !wanted.prefixes.empty()) {
    return "ERR PREFIX option requires BCAST mode to be enabled";
  }
  if (now != nullptr && now->broadcast != wanted.broadcast) {
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then "
           "re-enabling it with a different mode.";
  }
  if (wanted.broadcast && (wanted.opt_in || wanted.opt_out)) {
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  }
  if (wanted.opt_in && wanted.opt_out) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if (now != nullptr && ((wanted.opt_in && now->opt_out) || (wanted.opt_out && now->opt_in))) {
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
           "then "
           "re-enabling it with a different mode.";
  }
  if (!wanted.broadcast) return {};
  return OverlapText(wanted.prefixes,
                     now != nullptr ? now->prefixes : std::span<const std::string>());
}

void EndTracking(CommandContext& c) {
  if (c.session.handle == nullptr) return c.session.tracking.reset();
  if (!c.node.invalidations().End(c.session)) return;
  c.node.invalidations().ForgetEndedPrefixes();
  c.node.OnEveryShard([](uint32_t, Keyspace& keyspace) { keyspace.tracking().RemoveListener(); });
}

}  // namespace

void ClientTrackingOnOff(CommandContext& c) {
  ClientTracking wanted;
  if (!ReadOptions(c, wanted)) return;
  if (WordIs(c.word(2), "off")) {
    EndTracking(c);
    return c.reply.Ok();
  }
  if (!WordIs(c.word(2), "on")) return c.reply.Error(kSyntaxError);
  const ClientTracking* const now = c.session.tracking.get();
  const std::string refusal = RefusalOf(wanted, now);
  if (!refusal.empty()) return c.reply.Error(refusal);
  if (now != nullptr) {  // prefixes add up
    wanted.prefixes.insert(wanted.prefixes.end(), now->prefixes.begin(), now->prefixes.end());
  }
  std::ranges::sort(wanted.prefixes);
  if (c.session.handle == nullptr) {  // of Sentinel's port, which has no keys
    c.session.tracking = std::make_shared<ClientTracking>(std::move(wanted));
    return c.reply.Ok();
  }
  wanted.reads_at_replicas = c.session.endpoint.remote_answers != nullptr &&
                             c.session.endpoint.remote_answers->reads_at_replicas;
  if (wanted.broadcast && now == nullptr) {
    c.node.OnEveryShard([](uint32_t, Keyspace& keyspace) { keyspace.tracking().AddListener(); });
  }
  c.node.invalidations().Begin(c.session, std::move(wanted));
  c.reply.Ok();
}

void ClientCaching(CommandContext& c) {
  ClientTracking* const tracking = c.session.tracking.get();
  if (tracking == nullptr) {
    return c.reply.Error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = WordIs(c.word(2), "yes");
  if (!yes && !WordIs(c.word(2), "no")) return c.reply.Error(kSyntaxError);
  if (yes && !tracking->opt_in) {
    return c.reply.Error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && !tracking->opt_out) {
    return c.reply.Error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  tracking->caching = true;
  c.reply.Ok();
}

void ClientGetRedir(CommandContext& c) {
  const ClientTracking* const tracking = c.session.tracking.get();
  c.reply.Integer(tracking != nullptr ? static_cast<int64_t>(tracking->redirect.value) : -1);
}

void ClientTrackingInfo(CommandContext& c) {
  const ClientTracking* const tracking = c.session.tracking.get();
  std::vector<std::string_view> flags = {tracking != nullptr ? "on" : "off"};
  if (tracking != nullptr) {
    if (tracking->broadcast) flags.push_back("bcast");
    if (tracking->opt_in) flags.push_back("optin");
    if (tracking->opt_in && tracking->caching) flags.push_back("caching-yes");
    if (tracking->opt_out) flags.push_back("optout");
    if (tracking->opt_out && tracking->caching) flags.push_back("caching-no");
    if (tracking->no_loop) flags.push_back("noloop");
    if (tracking->redirect_broken) flags.push_back("broken_redirect");
  }
  c.reply.Map(3);
  c.reply.Bulk("flags");
  c.reply.Set(flags.size());
  for (const std::string_view flag : flags) c.reply.Bulk(flag);
  c.reply.Bulk("redirect");
  ClientGetRedir(c);
  c.reply.Bulk("prefixes");
  if (tracking == nullptr) return c.reply.Array(0);
  const bool of_all_keys = tracking->broadcast && tracking->prefixes.empty();
  c.reply.Array(of_all_keys ? 1 : tracking->prefixes.size());
  if (of_all_keys) c.reply.Bulk("");
  for (const std::string& prefix : tracking->prefixes) c.reply.Bulk(prefix);
}

// Valkey: closes a monitor that does not read, as any client; so here.
void Monitor(CommandContext& c) {
  if (c.session.executing || c.session.handle == nullptr) {
    return c.reply.Error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  }
  c.node.clients().BeginMonitor(c.session);
  c.reply.Ok();
}

}  // namespace norn::handlers
