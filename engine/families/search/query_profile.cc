#include "engine/families/search/query_profile.h"

#include "engine/base/number.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"

namespace norn::search {

QueryProfile::QueryProfile(CommandContext* c) : c_(c) {
  if (c_ != nullptr) began_at_ = Now();
}

Instant QueryProfile::Now() const { return c_->node.env().clock().Now(); }

void QueryProfile::NoteParsed(const Query& query, const Definition& definition) {
  if (c_ == nullptr) return;
  parsed_at_ = Now();
  plan_ += Explain(query, definition);
}

void QueryProfile::BeginReply(size_t results, size_t steps, std::string_view warning) {
  if (c_ == nullptr) return;
  warning_ = warning;
  found_at_ = Now();
  is_replying_ = true;
  results_ = results;
  steps_ = steps;
  if (!WantsRedisResp3(*c_)) return c_->reply.Array(2);
  c_->reply.Map(2);
  c_->reply.Simple("Results");
}

// Valkey's clients expect pairs of a name and a number.
void QueryProfile::ReplyFigures() {
  const std::pair<std::string_view, int64_t> figures[] = {
      {"total.time", (Now() - began_at_).ns / 1000},
      {"parse.time", (parsed_at_ - began_at_).ns / 1000},
      {"execution.time", (found_at_ - parsed_at_).ns / 1000},
      {"steps.count", static_cast<int64_t>(steps_)},
      {"result.count", static_cast<int64_t>(results_)}};
  c_->reply.Array(std::size(figures));
  for (const auto& [name, number] : figures) {
    c_->reply.Array(2);
    c_->reply.Simple(name);
    c_->reply.Integer(number);
  }
}

// Redis' clients expect a list of shards and a coordinator.
void QueryProfile::EndReply() {
  if (!is_replying_) return;
  if (WantsValkeyModule(*c_)) return ReplyFigures();
  ReplyWriter& reply = c_->reply;
  const bool as_map = WantsRedisResp3(*c_);
  const auto pairs = [&](size_t count) { as_map ? reply.Map(count) : reply.Array(2 * count); };
  const auto span = [&](std::string_view name, Duration duration) {
    const double millis = static_cast<double>(duration.ns) / 1e6;
    reply.Simple(name);
    as_map ? reply.Double(millis) : reply.Bulk(DoubleText(millis).view());
  };
  if (as_map) reply.Simple("Profile");
  pairs(2);
  reply.Simple("Shards");
  reply.Array(1);
  pairs(9);
  span("Total profile time", Now() - began_at_);
  span("Parsing time", parsed_at_ - began_at_);
  span("Pipeline creation time", Duration());  // stages are made while parsing
  span("Execution time", found_at_ - parsed_at_);
  reply.Simple("Steps");
  reply.Integer(static_cast<int64_t>(steps_));
  reply.Simple("Results");
  reply.Integer(static_cast<int64_t>(results_));
  reply.Simple("Warning");
  reply.Bulk(warning_.empty() ? "None" : warning_);
  reply.Simple("Iterators profile");
  pairs(1);
  reply.Simple("Type");
  reply.Bulk(plan_.substr(0, plan_.find_first_of(" \n")));
  reply.Simple("Plan");
  reply.Bulk(plan_);
  reply.Simple("Coordinator");
  pairs(0);
}

}  // namespace norn::search
