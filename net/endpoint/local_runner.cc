#include "net/endpoint/local_runner.h"

#include <utility>

#include "engine/exec/admit/gates.h"

namespace norn::net::endpoint {

size_t LocalRunner::Run(std::span<const RawCommand> commands, Leave leave) {
  leave_ = leave;
  return dispatcher_.RunSome(commands, *session_, *reply_, *this, Dispatcher::Until::kTakenBack);
}

size_t LocalRunner::RunOwnKeys(std::span<const RawCommand> commands) {
  leave_ = Leave::kAnyTime;
  const size_t ran =
      dispatcher_.RunSome(commands, *session_, *reply_, *this, Dispatcher::Until::kNotOwnKeys);
  returned_.reset();
  return ran;
}

bool LocalRunner::RunApart(const RawCommand& command, Session& session, std::string* reply) {
  constexpr size_t kKeptBytes = 16 * 1024;
  leave_ = Leave::kLater;
  apart_ = true;
  running_ = &session;
  apart_replies_.set_limit(reply_->out().limit());
  ReplyWriter writer(apart_replies_, session.resp);
  dispatcher_.RunSome({&command, 1}, session, writer, *this, Dispatcher::Until::kTakenBack);
  running_ = session_;
  apart_ = false;
  reply->assign(apart_replies_.view());
  apart_replies_.Release(kKeptBytes);
  return returned_ == nullptr;
}

bool LocalRunner::AwaitCommit() {
  const bool committed =
      !apart_held_.waits() ||
      replication_.sync().gate().Await({.slots = apart_held_.slots(),
                                        .whole_keyspace = apart_held_.whole_keyspace(),
                                        .generation = apart_generation_,
                                        .client = session_}) == CommitGate::Outcome::kCommitted;
  apart_held_.Clear();
  return committed;
}

std::unique_ptr<Returned> LocalRunner::TakeReturned() {
  if (returned_ == nullptr || !absence_) return std::move(returned_);
  const CommitGate::Request request{
      .slots = {&absence_->slot, 1}, .generation = absence_->generation, .client = session_};
  if (replication_.sync().gate().Await(request) != CommitGate::Outcome::kCommitted) {
    returned_->why = Returned::Why::kLater;
  }
  return std::move(returned_);
}

void LocalRunner::Append(std::string_view bytes) {
  constexpr size_t kBytesAtOnce = 1024 * 1024;
  std::string_view rest = bytes;
  if (rest.size() > kBytesAtOnce) reply_->out().Prepare(rest.size());
  for (; rest.size() > kBytesAtOnce; rest.remove_prefix(kBytesAtOnce)) {
    reply_->Raw(rest.substr(0, kBytesAtOnce));
    state_.env.executor().Yield();
  }
  reply_->Raw(rest);
  HeldReplies* const held = sink_->held_replies();
  if (held != nullptr && held->waits()) held->Keep(bytes);
}

// A single shard that copies an outside server has the replica's condition, and serves reads.
bool LocalRunner::Leads() const {
  return state_.routes.is_primary && (!state_.condition.replica || state_.single_server);
}

bool LocalRunner::Drain() {
  if (leave_ == Leave::kAnyTime) return sink_->Drain();
  return !sink_->Gone() && !reply_->out().exceeded();
}

HeldReplies* LocalRunner::held_replies() {
  HeldReplies* const held = sink_->held_replies();
  if (held == nullptr || !apart_) return held;
  if (!apart_held_.waits()) apart_generation_ = replication_.sync().gate().generation();
  return &apart_held_;
}

bool LocalRunner::TakesBack(std::string_view error, std::span<const std::string_view> again) {
  if (running_->executing) return false;  // R1: others of its script or transaction have run
  const std::optional<Returned::Why> why = Returned::WhyOf(error);
  if (!why) return false;
  // A shard that imports is about to be promoted, so writes wait there. A standby is not.
  const bool leads_standby = state_.routes.is_primary && replication_.upstream().is_standby();
  if (leads_standby && error.ends_with(kReadOnlyReplica)) return false;
  returned_ = std::make_unique<Returned>(
      Returned{.why = *why, .error = std::string(error), .args = {again.begin(), again.end()}});
  absence_.reset();
  const std::optional<cluster::Redirect> redirect = cluster::Redirect::FromError(error);
  if (!redirect) return true;
  returned_->node = NodeOfRedirect(*redirect);
  if (*why == Returned::Why::kAsk && state_.routes.is_primary && sink_->held_replies() != nullptr) {
    absence_ = {redirect->slot.value, replication_.sync().gate().generation()};
  }
  return true;
}

// The address in a redirect is for clients, and may not tell the node.
cluster::NodeId LocalRunner::NodeOfRedirect(const cluster::Redirect& redirect) const {
  const cluster::SlotRoutes& routes = state_.routes;
  cluster::RouteIndex to = routes.OwnerOf(redirect.slot);
  const auto open = routes.migrating.find(redirect.slot);
  // A replica leaves ASK to its primary, which owns the slot.
  if (redirect.kind == cluster::Redirect::Kind::kAsk && routes.is_primary) {
    to = open == routes.migrating.end() ? cluster::kNoRoute : open->second;
  }
  return to < routes.nodes.size() ? routes.nodes[to].id : cluster::NodeId();
}

}  // namespace norn::net::endpoint
