#include "net/endpoint/wait.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/command/errors.h"
#include "net/wire/reply_parser.h"

namespace norn::net::endpoint {
namespace {

// For a former primary to resume as a replica, and for the map to show that.
constexpr Duration kHandoverPatience = Duration::Seconds(2);
constexpr Duration kHandoverPoll = Duration::Millis(20);

bool AnswersAsPrimary(const Job& job) {
  const std::string_view error = ErrorOfReply(job.exchange.reply);
  return job.outcome == Call::Outcome::kAnswered && error != kUnblockedByRole &&
         error.find("with replica instances") == std::string_view::npos;
}

struct Acks {
  // Returns nullopt if the reply is no count.
  static std::optional<Acks> Of(std::string_view bytes) {
    const std::optional<Reply> reply = ParseReply(bytes);
    if (!reply || reply->IsError()) return std::nullopt;
    const auto count = [](const Reply& number) { return ParseInt64(number.text).value_or(0); };
    if (reply->elements.size() != 2) return Acks{0, count(*reply)};
    return Acks{count(reply->elements[0]), count(reply->elements[1])};
  }
  static Acks WantedBy(std::span<const std::string_view> args) {
    const auto at = [&](size_t i) { return ParseInt64(args[i]).value_or(0); };
    return args.size() == 3 ? Acks{0, at(1)} : Acks{at(1), at(2)};
  }

  int64_t local = INT64_MAX;
  int64_t replicas = INT64_MAX;
  std::string error = {};  // a whole reply
};

// Returns false if a later try may tell more.
bool FollowHandovers(Pipeline& pipeline) {
  Client& client = pipeline.client();
  bool settled = true;
  std::vector<Client::Written> kept;
  const auto keep = [&](const Client::Written& one) {
    const auto same = std::ranges::find(kept, one.node, &Client::Written::node);
    if (same == kept.end()) return kept.push_back(one);
    if (same->confirmed || (!one.confirmed && !same->life)) *same = one;
  };
  for (const Client::Written& one : client.written()) {
    const MapNode* const node = pipeline.hub().map().Find(one.node);
    if (node != nullptr && !node->slots.empty()) {
      keep(one);
      continue;
    }
    if (one.confirmed) continue;
    const bool up = node != nullptr && node->health == cluster::Health::kUp;
    const std::optional<OwnerStatus> status =
        up ? pipeline.hub().AskStatus(one.node) : std::nullopt;
    if (!up || (status && status->life != one.life.value_or(status->life))) {
      client.loss() = Client::Loss::kUntold;
    } else if (status && !node->primary.empty() && status->follows == node->primary) {
      keep({.node = node->primary, .life = std::nullopt});
    } else {
      keep(one);
      settled &= node->primary.empty();  // a primary that gave its slots away speaks for itself
    }
  }
  client.written() = std::move(kept);
  return settled;
}

// Returns the args of the command, with what is left of its timeout since `began`.
// K4 of forwarder.h. A successor is left the time to hear from its replicas.
std::vector<std::string_view> ArgsOfWait(Pipeline& pipeline, Instant began) {
  const Duration waited = pipeline.state().env.clock().Now() - began - kHandoverPatience;
  std::vector<std::string_view> rest(pipeline.args().begin(), pipeline.args().end());
  if (waited > Duration()) rest.back() = pipeline.Keep(RestOfTimeout(rest.back(), false, waited));
  return rest;
}

// Returns false if a later try may tell more.
bool CountAcks(Pipeline& pipeline, Acks* acks, Instant began) {
  std::vector<Client::Written>& written = pipeline.client().written();
  const std::vector<std::string_view> rest = ArgsOfWait(pipeline, began);
  for (const Client::Written& one : written) {
    ForwardRequest request = pipeline.ForwardRequestTo(Target::Node(one.node));
    request.command.words = rest.data();
    request.options.at_primary = request.options.after_writes = true;
    request.blocks = request.apart = true;
    request.options.billing = Billing::kNone;
    pipeline.forwarder().Add(request);
  }
  pipeline.forwarder().RunRound(Instant::Never());
  const Acks wanted = Acks::WantedBy(pipeline.args());
  bool settled = true;
  for (size_t i = 0; i < written.size(); ++i) {
    Client::Written& one = written[i];
    const Job& job = pipeline.forwarder().jobs()[i];
    if (!AnswersAsPrimary(job)) {
      settled &= one.confirmed;
      continue;
    }
    const bool same_life = one.life.value_or(job.exchange.life) == job.exchange.life;
    if (!same_life && !one.confirmed) pipeline.client().loss() = Client::Loss::kUntold;
    one.life = job.exchange.life;
    const std::optional<Acks> counted = Acks::Of(job.exchange.reply);
    if (!counted) {
      acks->error = job.exchange.reply;
      continue;
    }
    acks->local = std::min(acks->local, counted->local);
    acks->replicas = std::min(acks->replicas, counted->replicas);
    one.confirmed |= (wanted.local > 0 || wanted.replicas > 0) && counted->local >= wanted.local &&
                     counted->replicas >= wanted.replicas;
  }
  pipeline.forwarder().EndRound();
  return settled;
}

}  // namespace

void RunWait(Pipeline& pipeline) {
  Client& client = pipeline.client();
  pipeline.sink().Drain();
  const Instant began = pipeline.state().env.clock().Now();
  Acks acks;
  for (std::optional<Instant> until;;) {
    acks = {};
    if (FollowHandovers(pipeline) &&
        (client.loss() != Client::Loss::kNone || CountAcks(pipeline, &acks, began)))
      break;
    const Instant now = pipeline.state().env.clock().Now();
    if (!until) until = now + kHandoverPatience;
    if (now < *until && !client.gone()) {
      client.Pause(now + kHandoverPoll);
      continue;
    }
    acks = {0, 0};
    const size_t untraced = std::erase_if(client.written(), [&](const Client::Written& one) {
      const MapNode* const node = pipeline.hub().map().Find(one.node);
      return !one.confirmed && (node == nullptr || node->slots.empty());
    });
    if (untraced > 0) client.loss() = Client::Loss::kUntold;
    break;
  }
  if (client.loss() != Client::Loss::kNone) {
    client.loss() = Client::Loss::kTold;
    acks = {0, 0};
  }
  if (!acks.error.empty()) return pipeline.reply().Raw(acks.error);
  if (acks.replicas == INT64_MAX) {  // it has written nothing
    ForwardRequest request = pipeline.ForwardRequestTo(Target::PrimaryOf(pipeline.AnySlot()));
    request.blocks = request.repeatable = true;
    request.options.billing = Billing::kNone;
    pipeline.EmitReplyOf(pipeline.RunRequest(request));
    return pipeline.forwarder().EndRound();
  }
  if (pipeline.spec().name == "waitaof") {
    pipeline.reply().Array(2);
    pipeline.reply().Integer(acks.local);
  }
  pipeline.reply().Integer(acks.replicas);
}

}  // namespace norn::net::endpoint
