#include "net/services/shared_config/proposer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/cluster/names/features.h"

namespace norn::net {
namespace {

// A response may come from a node outside the cluster, which must not use up all versions.
constexpr uint64_t kClockLeapMax = uint64_t{1} << 20;
constexpr uint64_t kTurnPollUsMax = 20'000;
constexpr Duration kGiveUpWait = Duration::Seconds(1);

absl::Status AboutNode(absl::StatusCode code, std::string_view node, std::string_view what) {
  return {code, fmt::format("node {} {}", node.substr(0, 8), what)};
}

}  // namespace

bool Proposer::AwaitTurn(Instant deadline) {
  while (running_) {
    if (queue_.Wait(deadline) == env::ParkResult::kDeadline) return false;
  }
  running_ = true;
  return true;
}

void Proposer::EndTurn() {
  running_ = false;
  queue_.WakeOne();
}

std::string Proposer::Run(const SharedCommand& command) {
  Attempt attempt{&command, Now() + exchange_.patience()};
  if (!AwaitTurn(attempt.deadline))
    return Unchanged(absl::AbortedError("other changes are under way"));
  std::string reply = RunAlone(attempt);
  EndTurn();
  return reply;
}

absl::Status Proposer::Publish(const shared_config::RecordKey& key) {
  Attempt attempt{nullptr, Now() + exchange_.patience()};
  if (!AwaitTurn(attempt.deadline)) return absl::AbortedError("other changes are under way");
  absl::Status status = CollectPromises(attempt);
  shared_config::State delta;
  if (status.ok()) delta = store_.DeltaOfFileChange(key, attempt.version);
  const bool changes = delta.LastVersion() != 0;
  if (changes) {
    const shared_config::Request check{.step = shared_config::Request::Step::kCheck,
                                       .state = delta};
    status = Judge(attempt, exchange_.AskAll(exchange_.NodesUp(), check, attempt.deadline));
    status.Update(CheckPromises());
  }
  if (changes && status.ok()) {
    status = Commit(attempt, delta);
  } else {
    GiveUp(attempt.version);
  }
  EndTurn();
  return status;
}

std::string Proposer::RunAlone(Attempt& attempt) {
  const SharedCommand& command = *attempt.command;
  // Only the errors of FUNCTION depend on what other nodes have.
  if (!command.is_about("function")) {
    const Draft first = DraftOf(command, node_, store_.state(), {});
    if (first.failed()) return first.reply;
    if (first.change.empty()) {
      const absl::Status loaded = LoadAgain(attempt);
      return loaded.ok() ? first.reply : Unchanged(loaded);
    }
  }
  absl::Status status = CollectPromises(attempt);
  Draft draft;
  if (status.ok()) draft = DraftOf(command, node_, store_.state(), attempt.libraries);
  shared_config::State delta;
  const bool changes = status.ok() && !draft.failed() && !draft.change.empty();
  if (changes) status = Check(attempt, draft.change, &delta);
  status.Update(CheckPromises());
  if (!status.ok() || !changes) {
    GiveUp(attempt.version);
    return status.ok() ? draft.reply : Unchanged(status);
  }
  status = Commit(attempt, delta);
  if (status.ok()) return draft.reply;
  ++failures_;
  return ErrorReplyOf(fmt::format("UNCOMMITTED The change was made and goes on to spread, but {}",
                                  MessageOf(status)));
}

absl::Status Proposer::CollectPromises(Attempt& attempt) {
  while (true) {
    absl::Status status = TryPromises(attempt);
    if (!absl::IsAborted(status) || Now() >= attempt.deadline) return status;
    const auto pause_us = static_cast<int64_t>(node_.env().entropy().Next() % kTurnPollUsMax);
    node_.env().executor().Park(Now() + Duration::Micros(pause_us));
  }
}

// All proposers ask the node with the lowest id first, so one of them gets the rest.
absl::Status Proposer::TryPromises(Attempt& attempt) {
  attempt.version = std::max(attempt.version, store_.turn().clock()) + 1;
  if (attempt.version > shared_config::kVersionMax)
    return absl::OutOfRangeError("no version is left");
  const shared_config::Request request{.step = shared_config::Request::Step::kPromise,
                                       .version = attempt.version};
  std::vector<std::string> nodes = exchange_.NodesUp();
  ConfigExchange::Outcomes outcomes = exchange_.AskAll({nodes.front()}, request, attempt.deadline);
  absl::Status status = Judge(attempt, outcomes);
  const bool passed_first = status.ok();
  if (passed_first) {
    nodes.erase(nodes.begin());
    outcomes.merge(exchange_.AskAll(nodes, request, attempt.deadline));
    status = Judge(attempt, outcomes);
  }
  if (status.ok()) status = NeedMajority(outcomes);
  if (status.ok() && store_.last_version() >= attempt.version) {
    status = absl::AbortedError("other changes are under way");
  }
  uint64_t heard = 0;
  attempt.libraries.clear();
  for (const auto& [node, outcome] : outcomes) {
    if (!outcome.ok()) continue;
    heard = std::max(heard, outcome->clock);
    attempt.libraries.insert(outcome->names.begin(), outcome->names.end());
  }
  if (!absl::IsAborted(status)) return status;
  if (passed_first) GiveUp(attempt.version);
  // The next attempt uses a higher version. This node's clock stays, so that it can still promise the holder's version.
  attempt.version = std::clamp(heard, attempt.version, attempt.version + kClockLeapMax);
  return status;
}

// Old tombstones are forgotten only if every node has told which of them it needs (needed_tombstones.h).
absl::Status Proposer::Check(const Attempt& attempt, const shared_config::Change& change,
                             shared_config::State* delta) {
  const shared_config::State& state = store_.state();
  const shared_config::State plain =
      state.Delta(change, attempt.version, exchange_.self(), SIZE_MAX);
  const std::vector<std::string> nodes = exchange_.NodesUp();
  const bool all_can_tell =
      nodes.size() == exchange_.view().nodes().size() &&
      std::ranges::all_of(nodes, [this](const std::string& node) {
        return exchange_.Find(node)->told.norn_level >= cluster::kProcessIdsLevel;
      });
  *delta = all_can_tell ? state.Delta(change, attempt.version, exchange_.self()) : plain;
  const shared_config::Request check{.step = shared_config::Request::Step::kCheck, .state = *delta};
  const ConfigExchange::Outcomes outcomes = exchange_.AskAll(nodes, check, attempt.deadline);
  for (const auto& [node, outcome] : outcomes) {
    if (!outcome.ok()) continue;
    for (const std::string& name : outcome->names) {
      const shared_config::Record* const record = state.Find(change.kind, name);
      if (record != nullptr) delta->table(change.kind).records.emplace(name, *record);
    }
  }
  if (outcomes.size() < nodes.size()) *delta = plain;
  return Judge(attempt, outcomes);
}

absl::Status Proposer::CheckPromises() {
  exchange_.DropChangesAtJoin();
  if (store_.turn().holder(Now()) == exchange_.self()) return absl::OkStatus();
  return absl::AbortedError("the other nodes took too long");
}

absl::Status Proposer::Commit(const Attempt& attempt, const shared_config::State& delta) {
  store_.Merge(delta, attempt.command != nullptr ? attempt.command->client : ClientId{});
  const uint64_t digest = store_.digest();
  exchange_.Finish(attempt.version);
  const std::vector<std::string> nodes = exchange_.NodesUp();
  const Attempt committing{attempt.command, Now() + exchange_.patience(), attempt.version};
  const shared_config::Request commit{.step = shared_config::Request::Step::kCommit,
                                      .version = attempt.version,
                                      .state = delta,
                                      .told = nodes};
  if (NORN_PLANTED("spread-early-reply")) return absl::OkStatus();
  const ConfigExchange::Outcomes outcomes = exchange_.AskAll(nodes, commit, committing.deadline);
  const absl::Status older = TellOlderNodes(committing, outcomes);
  absl::Status status = Judge(committing, outcomes);
  if (status.ok()) status = NeedMajority(outcomes);
  if (status.ok()) confirmed_digest_ = digest;
  return status.ok() ? older : status;
}

// The script has its record, but SCRIPT FLUSH on a normal port may have removed it from a node.
absl::Status Proposer::LoadAgain(const Attempt& attempt) {
  const shared_config::Request load{
      .step = shared_config::Request::Step::kCache,
      .version = store_.state().table(shared_config::Kind::kScript).floor,
      .scripts = {std::string(attempt.command->args[2])}};
  std::vector<std::string> nodes = exchange_.NodesUp();
  const uint64_t digest = store_.digest();
  if (confirmed_digest_ == digest) {  // P4
    std::erase_if(nodes, [this](const std::string& node) {
      return node != exchange_.self() && exchange_.Find(node)->told.endpoint_only;
    });
  }
  // Its record may come from a change that was not acknowledged.
  absl::Status status = Judge(attempt, exchange_.AskAll(nodes, {}, attempt.deadline));
  if (!status.ok()) return status;
  confirmed_digest_ = digest;
  const ConfigExchange::Outcomes outcomes = exchange_.AskAll(nodes, load, attempt.deadline);
  status = Judge(attempt, outcomes);
  return status.ok() ? TellOlderNodes(attempt, outcomes) : status;
}

absl::Status Proposer::Judge(const Attempt& attempt, const ConfigExchange::Outcomes& outcomes) {
  using Verdict = shared_config::Response::Verdict;
  absl::Status taken;
  for (const auto& [node, outcome] : outcomes) {
    if (absl::IsUnimplemented(outcome.status()) && attempt.is_about_scripts()) continue;
    if (!outcome.ok()) return AboutNode(outcome.status().code(), node, MessageOf(outcome.status()));
    if (outcome->verdict == Verdict::kTaken) {
      taken = absl::AbortedError("other changes are under way");
    } else if (outcome->verdict != Verdict::kDone) {
      return AboutNode(absl::StatusCode::kFailedPrecondition, node,
                       "cannot apply it: " + outcome->why);
    }
  }
  return taken;
}

absl::Status Proposer::NeedMajority(const ConfigExchange::Outcomes& outcomes) {
  uint32_t votes = 0;
  std::string cause;
  for (const auto& [node, outcome] : outcomes) {
    // Judge has let an older node pass only for scripts, which no node must keep for ever.
    if (!outcome.ok() || outcome->stored) {
      votes += exchange_.VotesOf(node);
    } else if (exchange_.VotesOf(node) > 0) {
      cause = fmt::format(": node {} has not stored it; its disk may be full or slow, see its log",
                          node.substr(0, 8));
    }
  }
  const cluster::Electorate& voters = exchange_.view().voters().electorate();
  if (voters.size == 0 || votes >= voters.quorum()) return absl::OkStatus();
  return absl::ResourceExhaustedError("no majority of the cluster has confirmed it" + cause);
}

absl::Status Proposer::TellOlderNodes(const Attempt& attempt,
                                      const ConfigExchange::Outcomes& outcomes) {
  if (!attempt.is_about_scripts()) return absl::OkStatus();
  const std::span<const std::string_view> args = attempt.command->args;
  PeerCommand command(args.begin(), args.end());
  command[0] = "SCRIPT";
  absl::Status status;
  for (const auto& [node, outcome] : outcomes) {
    if (!absl::IsUnimplemented(outcome.status())) continue;
    const absl::Status told = exchange_.Command(node, command, attempt.deadline);
    if (!told.ok()) status = AboutNode(told.code(), node, MessageOf(told));
  }
  return status;
}

void Proposer::GiveUp(uint64_t version) {
  exchange_.Finish(version);
  exchange_.AskAll(exchange_.NodesUp(), {}, Now() + kGiveUpWait);
}

std::string Proposer::Unchanged(const absl::Status& why) {
  ++failures_;
  const bool passes = absl::IsAborted(why) || absl::IsUnavailable(why);
  const std::string_view code =
      absl::IsResourceExhausted(why) ? "CLUSTERDOWN" : (passes ? "TRYAGAIN" : "ERR");
  return ErrorReplyOf(fmt::format("{} Nothing was changed: {}", code, MessageOf(why)));
}

}  // namespace norn::net
