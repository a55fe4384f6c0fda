#include "engine/families/connection/client_filter.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/replies.h"
#include "engine/config/options.h"

namespace norn {
namespace {

std::optional<ClientType> TypeByName(std::string_view name) {
  if (WordIs(name, "normal")) return ClientType::kNormal;
  if (WordIs(name, "slave") || WordIs(name, "replica")) return ClientType::kReplica;
  if (WordIs(name, "pubsub")) return ClientType::kPubSub;
  if (WordIs(name, "master") || WordIs(name, "primary")) return ClientType::kPrimary;
  return std::nullopt;
}

ClientType TypeOf(const Session& session) {
  switch (session.client_class) {
    case ClientClass::kReplica:
      return ClientType::kReplica;
    case ClientClass::kPubSub:
      return ClientType::kPubSub;
    case ClientClass::kNormal:
      break;
  }
  return ClientType::kNormal;
}

// The letters that Valkey accepts. No client of norn has M, d, u, i or E.
constexpr std::string_view kClientFlagLetters = "bcdeirtuxABEIMNOPRSTU";
constexpr std::string_view kCapabilityLetters = "r";

// The numbers that follow ID, up to the first word that is none.
std::string ParseIds(std::span<const std::string_view> words, size_t& at, ClientTraits& traits) {
  if (!traits.ids) traits.ids.emplace();
  for (++at; at < words.size(); ++at) {
    const std::optional<int64_t> id = ParseInt64(words[at]);
    if (!id) break;
    if (*id < 1) return "ERR client-id should be greater than 0";
    traits.ids->push_back(static_cast<uint64_t>(*id));
  }
  std::sort(traits.ids->begin(), traits.ids->end());
  return {};
}

std::string ParseSecondsMin(std::string_view option, std::string_view value, int64_t& seconds) {
  const std::optional<int64_t> parsed = ParseInt64(value);
  if (!parsed) return fmt::format("ERR {} is not an integer or out of range", option);
  if (*parsed <= 0) return fmt::format("ERR {} should be greater than 0", option);
  seconds = *parsed;
  return {};
}

std::string ParseSkipSelf(std::string_view value, ClientFilter& filter) {
  filter.skip_self = WordIs(value, "yes");
  if (filter.skip_self || WordIs(value, "no")) return {};
  return std::string(kSyntaxError);
}

// An option of a filter, without the NOT- that may stand before it.
struct TraitOption {
  explicit TraitOption(std::string_view word)
      : negated(WordIs(word.substr(0, 4), "not-")), name(word.substr(negated ? 4 : 0)) {}

  bool negated;
  std::string_view name;
};

std::string ParseClientDatabase(TraitOption option, std::string_view value, int64_t databases,
                                ClientTraits& traits) {
  const std::string_view shown = option.negated ? "NOT-DB" : "DB";
  traits.db = ParseInt64(value);
  if (!traits.db) return fmt::format("ERR {} is not an integer or out of range", shown);
  if (*traits.db >= 0 && *traits.db < databases) return {};
  return fmt::format("ERR {} number should be between 0 and {}", shown, databases - 1);
}

std::string ParseClientLetters(TraitOption option, std::string_view value, ClientTraits& traits) {
  const bool flags = WordIs(option.name, "flags");
  (flags ? traits.flags : traits.capabilities) = value;
  const std::string_view known = flags ? kClientFlagLetters : kCapabilityLetters;
  if (value.find_first_not_of(known) == std::string_view::npos) return {};
  const std::string_view negated = flags ? "NOT-FLAGS" : "NOT-CAPA";
  return fmt::format("ERR Unknown {} found in the {} filter: {}", flags ? "flags" : "capa",
                     option.negated ? negated : "provided", UpToNul(value));
}

std::string ParseTrait(TraitOption option, std::string_view value, const acl::Users& users,
                       int64_t databases, ClientTraits& traits) {
  const auto is = [&](std::string_view name) { return WordIs(option.name, name); };
  if (is("db")) return ParseClientDatabase(option, value, databases, traits);
  if (is("flags") || is("capa")) return ParseClientLetters(option, value, traits);
  if (is("type")) {
    traits.type = TypeByName(value);
    return traits.type ? "" : fmt::format("ERR Unknown client type '{}'", UpToNul(value));
  }
  if (is("endpoint")) {
    traits.endpoint = WordIs(value, "yes");
    return *traits.endpoint || WordIs(value, "no") ? "" : std::string(kSyntaxError);
  }
  if (is("user") && !users.contains(value)) {
    return fmt::format("ERR No such user '{}'", UpToNul(value));
  }
  const std::pair<std::string_view, std::optional<std::string>*> texts[] = {
      {"addr", &traits.peer_address},
      {"laddr", &traits.local_address},
      {"ip", &traits.ip},
      {"user", &traits.user},
      {"name", &traits.name},
      {"lib-name", &traits.library_name},
      {"lib-ver", &traits.library_version}};
  for (const auto& text : texts) {
    if (!is(text.first)) continue;
    *text.second = value;
    return {};
  }
  return std::string(kSyntaxError);
}

std::string FlagsOf(const ClientInfo& client) {
  const Session& session = client.session;
  std::string flags;
  if (session.client_class == ClientClass::kReplica) flags += 'S';
  if (session.client_class == ClientClass::kPubSub) flags += 'P';
  if (session.transaction.open) flags += 'x';
  if (session.blocked) flags += 'b';
  if (session.close_after_reply) flags += 'c';
  if (client.closing) flags += 'A';
  if (session.unix_socket) flags += 'U';
  if (session.readonly) flags += 'r';
  if (session.monitors) flags += 'O';
  if (session.tracking != nullptr) flags += 't';
  if (session.tracking != nullptr && session.tracking->redirect_broken) flags += 'R';
  if (session.tracking != nullptr && session.tracking->broadcast) flags += 'B';
  if (session.no_evict) flags += 'e';
  if (session.no_touch) flags += 'T';
  if (session.import_source) flags += 'I';
  return flags.empty() ? "N" : flags;
}

// -1 for a client that never said MULTI or WATCH in the connection's present transaction.
int64_t QueuedOf(const ClientInfo& client) {
  if (client.session.transaction.open) return static_cast<int64_t>(client.queued_commands);
  return client.watched_keys > 0 ? 0 : -1;
}

std::string_view CapabilitiesOf(const Session& session) {
  return session.follows_redirects ? "r" : "";
}

// Returns "::1" of "[::1]:6379". A client of a Unix socket has none.
std::string_view PeerIpOf(const Session& session) {
  if (session.unix_socket) return {};
  const std::string_view address = session.peer_address;
  const std::string_view ip = address.substr(0, address.rfind(':'));
  return ip.starts_with('[') ? ip.substr(1, ip.size() - 2) : ip;
}

// Returns whether the client has every trait that is given or, with `wanted` false, none of them.
bool HasTraits(const ClientInfo& client, const ClientTraits& traits, bool wanted) {
  const Session& session = client.session;
  // An empty name is no name, and equals none.
  const auto text = [wanted](const std::optional<std::string>& given, std::string_view own) {
    return !given || (!own.empty() && own == *given) == wanted;
  };
  const auto letters = [wanted](const std::optional<std::string>& given, std::string_view own) {
    return !given || (given->find_first_not_of(own) == std::string::npos) == wanted;
  };
  if (traits.ids && std::ranges::binary_search(*traits.ids, session.id.value) != wanted)
    return false;
  if (traits.type && (TypeOf(session) == *traits.type) != wanted) return false;
  if (traits.db && (int64_t{session.db.value} == *traits.db) != wanted) return false;
  if (traits.endpoint && ((session.endpoint.client != nullptr) == *traits.endpoint) != wanted)
    return false;
  return text(traits.peer_address, session.peer_address) &&
         text(traits.local_address, session.local_address) && text(traits.ip, PeerIpOf(session)) &&
         text(traits.user, client.user) && text(traits.name, session.name) &&
         text(traits.library_name, session.library_name) &&
         text(traits.library_version, session.library_version) &&
         letters(traits.flags, FlagsOf(client)) &&
         letters(traits.capabilities, CapabilitiesOf(session));
}

}  // namespace

bool ClientFilter::Matches(const ClientInfo& client, ClientId self) const {
  if (skip_self && client.session.id == self) return false;
  if (age_s_min > 0 && client.age_s < age_s_min) return false;
  if (idle_s_min > 0 && client.idle_s < idle_s_min) return false;
  return HasTraits(client, required, true) && HasTraits(client, excluded, false);
}

std::string ParseClientFilter(std::span<const std::string_view> words, const acl::Users& users,
                              int64_t databases, ClientFilter& filter) {
  for (size_t at = 0; at < words.size();) {
    const TraitOption option(words[at]);
    ClientTraits& traits = option.negated ? filter.excluded : filter.required;
    if (WordIs(option.name, "id")) {
      if (std::string error = ParseIds(words, at, traits); !error.empty()) return error;
      continue;
    }
    if (at + 1 == words.size()) return std::string(kSyntaxError);
    const std::string_view word = words[at];
    const std::string_view value = words[at + 1];
    std::string error = WordIs(word, "maxage") ? ParseSecondsMin("maxage", value, filter.age_s_min)
                        : WordIs(word, "idle") ? ParseSecondsMin("idle", value, filter.idle_s_min)
                        : WordIs(word, "skipme")
                            ? ParseSkipSelf(value, filter)
                            : ParseTrait(option, value, users, databases, traits);
    if (!error.empty()) return error;
    at += 2;
  }
  return {};
}

std::string_view ForLog(std::string_view text, const config::Options& options) {
  return options.hide_user_data_from_log && !text.empty() ? "*redacted*" : text;
}

std::string ClientLogLine(ClientInfo client, const config::Options& options) {
  Session& session = client.session;
  session.name = std::string(ForLog(session.name, options));
  client.user = std::string(ForLog(client.user, options));
  return ClientLine(client);
}

std::string ClientLine(const ClientInfo& client) {
  const Session& s = client.session;
  const auto out = fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} capa={} db={} sub={} psub={} "
      "ssub={} multi={} watch={} qbuf={} qbuf-free={} argv-mem={} multi-mem={} rbs={} rbp={} ",
      s.id.value, s.peer_address, s.local_address, s.file_descriptor, s.name, client.age_s,
      client.idle_s, FlagsOf(client), CapabilitiesOf(s), s.db.value, client.channels,
      client.patterns, client.shard_channels, QueuedOf(client), client.watched_keys,
      s.query_buffer_bytes, s.query_buffer_free_bytes, client.argument_bytes, client.queued_bytes,
      s.output_buffer_bytes, s.output_buffer_peak_bytes);
  // Only a waiting client has this field, so that the reply of CLIENT INFO has exactly Valkey's fields.
  const std::string wait = s.wait_reason != nullptr ? fmt::format(" wait={}", s.wait_reason) : "";
  // norn has one output buffer a client, not a fixed one and a list: oll is 0, omem what the buffer takes while it holds
  // something.
  return out +
         fmt::format(
             "obl={} oll=0 omem={} tot-mem={} events={} cmd={} user={} redir={} resp={} "
             "lib-name={} lib-ver={} tot-net-in={} tot-net-out={} tot-cmds={}{}",
             s.output_pending_bytes, s.output_pending_bytes > 0 ? s.output_buffer_bytes : 0,
             s.memory_bytes, s.output_pending_bytes > 0 ? "rw" : "r",
             s.last_command != nullptr ? s.last_command->full_name : "NULL", client.user,
             s.tracking != nullptr ? static_cast<int64_t>(s.tracking->redirect.value) : -1,
             static_cast<int>(s.resp), s.library_name, s.library_version, s.net_input_bytes,
             s.net_output_bytes,
             s.commands_processed + s.commands_in_scripts - (s.blocked_call != nullptr ? 1 : 0),
             wait);
}

}  // namespace norn
