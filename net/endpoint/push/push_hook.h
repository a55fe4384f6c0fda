#pragma once
// PushHook: the commands of subscriptions and client-side caching at an endpoint. Each runs on the client's own node. Before it, other
// nodes are asked for what its reply must include; after it, its reply waits until they know what the client wants.

#include <span>
#include <string_view>

#include "engine/pubsub/remote_answers.h"
#include "net/endpoint/hook.h"
#include "net/endpoint/push/feed_hub.h"

namespace norn::net::endpoint {

class PushHook final : public Hook {
 public:
  // `feeds` outlives it.
  explicit PushHook(FeedHub& feeds) : feeds_(feeds) {}

  Claim Claims(Request& request) override;
  void Run(Request& request) override;
  void CountReceivers(Session& session, std::span<const std::string_view> channels) override;
  void OnRedirect(const NodeId& node) override { feeds_.NoteReadsAt(node); }
  void AfterWrites(const Session& session, std::span<const NodeId> nodes) override;

 private:
  void Listen(Request& request);
  void Track(Request& request);
  void Ping(Request& request);
  // Runs the command here with what other nodes said, and waits until they know the client's wants.
  void RunWith(Request& request, RemoteAnswers remote_answers);
  RemoteAnswers AskCounts(std::span<const std::string_view> args);
  RemoteAnswers AskNames(std::span<const std::string_view> args);

  FeedHub& feeds_;
};

}  // namespace norn::net::endpoint
