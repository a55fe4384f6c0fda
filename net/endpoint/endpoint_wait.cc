// WAIT and WAITAOF at an endpoint: the least count of all primaries that have the client's writes.
//
// A node speaks for writes while its life lasts (OwnerStatus). One that has become a replica within that life has resumed from its new
// primary, which therefore has all its writes.

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/errors.h"
#include "net/endpoint/endpoint_service.h"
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

}  // namespace

struct EndpointService::Acks {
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

void EndpointService::Wait() {
  sink_->Drain();
  const Instant began = state_.env.clock().Now();
  Acks acks;
  for (std::optional<Instant> until;;) {
    acks = {};
    if (FollowHandovers() && (client_->loss() != Client::Loss::kNone || CountAcks(&acks, began)))
      break;
    const Instant now = state_.env.clock().Now();
    if (!until) until = now + kHandoverPatience;
    if (now < *until && !client_->gone()) {
      client_->Pause(now + kHandoverPoll);
      continue;
    }
    acks = {0, 0};
    const size_t untraced = std::erase_if(client_->written(), [this](const Client::Written& one) {
      const MapNode* const node = hub_.map().Find(one.node);
      return !one.confirmed && (node == nullptr || node->slots.empty());
    });
    if (untraced > 0) client_->loss() = Client::Loss::kUntold;
    break;
  }
  if (client_->loss() != Client::Loss::kNone) {
    client_->loss() = Client::Loss::kTold;
    acks = {0, 0};
  }
  if (!acks.error.empty()) return own_reply_.Raw(acks.error);
  if (acks.replicas == INT64_MAX) {  // it has written nothing
    Errand errand = ErrandTo(Target::PrimaryOf(AnySlot()));
    errand.blocks = errand.repeatable = true;
    errand.options.billing = Billing::kNone;
    EmitReplyOf(RunErrand(errand));
    return courier_.EndRound();
  }
  if (spec_->name == "waitaof") {
    own_reply_.Array(2);
    own_reply_.Integer(acks.local);
  }
  own_reply_.Integer(acks.replicas);
}

bool EndpointService::FollowHandovers() {
  bool settled = true;
  std::vector<Client::Written> kept;
  const auto keep = [&](const Client::Written& one) {
    const auto same = std::ranges::find(kept, one.node, &Client::Written::node);
    if (same == kept.end()) return kept.push_back(one);
    if (same->confirmed || (!one.confirmed && !same->life)) *same = one;
  };
  for (const Client::Written& one : client_->written()) {
    const MapNode* const node = hub_.map().Find(one.node);
    if (node != nullptr && !node->slots.empty()) {
      keep(one);
      continue;
    }
    if (one.confirmed) continue;
    const bool up = node != nullptr && node->health == cluster::Health::kUp;
    const std::optional<OwnerStatus> status = up ? hub_.AskStatus(one.node) : std::nullopt;
    if (!up || (status && status->life != one.life.value_or(status->life))) {
      client_->loss() = Client::Loss::kUntold;
    } else if (status && !node->primary.empty() && status->follows == node->primary) {
      keep({.node = node->primary, .life = std::nullopt});
    } else {
      keep(one);
      settled &= node->primary.empty();  // a primary that gave its slots away speaks for itself
    }
  }
  client_->written() = std::move(kept);
  return settled;
}

// K4 of courier.h. A successor is left the time to hear from its replicas.
std::vector<std::string_view> EndpointService::ArgsOfWait(Instant began) {
  const Duration waited = state_.env.clock().Now() - began - kHandoverPatience;
  std::vector<std::string_view> rest(args().begin(), args().end());
  if (waited > Duration()) rest.back() = Keep(RestOfTimeout(rest.back(), false, waited));
  return rest;
}

bool EndpointService::CountAcks(Acks* acks, Instant began) {
  std::vector<Client::Written>& written = client_->written();
  const std::vector<std::string_view> rest = ArgsOfWait(began);
  for (const Client::Written& one : written) {
    Errand errand = ErrandTo(Target::Node(one.node));
    errand.command.words = rest.data();
    errand.options.at_primary = errand.options.after_writes = true;
    errand.blocks = errand.apart = true;
    errand.options.billing = Billing::kNone;
    courier_.Add(errand);
  }
  courier_.RunRound(Instant::Never());
  const Acks wanted = Acks::WantedBy(args());
  bool settled = true;
  for (size_t i = 0; i < written.size(); ++i) {
    Client::Written& one = written[i];
    const Job& job = courier_.jobs()[i];
    if (!AnswersAsPrimary(job)) {
      settled &= one.confirmed;
      continue;
    }
    const bool same_life = one.life.value_or(job.exchange.life) == job.exchange.life;
    if (!same_life && !one.confirmed) client_->loss() = Client::Loss::kUntold;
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
  courier_.EndRound();
  return settled;
}

}  // namespace norn::net::endpoint
