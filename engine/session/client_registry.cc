#include "engine/session/client_registry.h"

#include <utility>

#include "engine/session/peer_link.h"

namespace norn {
namespace {

constexpr uint32_t ClientCounts::*kClientCounters[] = {
    &ClientCounts::connected,        &ClientCounts::of_endpoint, &ClientCounts::endpoint_links,
    &ClientCounts::endpoint_streams, &ClientCounts::paused,      &ClientCounts::blocked,
    &ClientCounts::watching,         &ClientCounts::subscribed,  &ClientCounts::polled};

ClientTally TallyOf(ClientHandle& client) {
  client.RefreshSizes();
  const Session& session = client.session();
  const PeerLink* const peer = PeerOf(session);
  const bool is_replica = session.client_class == ClientClass::kReplica;
  const auto one_if = [](bool holds) -> uint32_t { return holds ? 1 : 0; };
  return {
      .counts = {.memory_bytes = session.memory_bytes,
                 .replica_memory_bytes = is_replica ? session.memory_bytes : 0,
                 .connected = one_if(!is_replica && !session.endpoint.forwarded),
                 .of_endpoint = one_if(session.endpoint.client != nullptr),
                 .endpoint_links = one_if(peer != nullptr && peer->kind() == LinkKind::kForward),
                 .endpoint_streams = one_if(session.endpoint.forwarded),
                 .paused = one_if(session.paused),
                 .blocked = one_if(session.blocked || session.paused),
                 .watching = one_if(!session.watched.empty()),
                 .subscribed = one_if(session.client_class == ClientClass::kPubSub),
                 .polled = one_if(client.NeedsPolling())},
      .outdated = !client.IsSettled(),
      .input_bytes = session.query_buffer_bytes,
      .output_bytes = session.output_pending_bytes,
      .wait_reason = session.wait_reason};
}

void ReplaceSize(std::multiset<uint64_t>& sizes, uint64_t before, uint64_t after) {
  if (before == after) return;
  if (before != 0) sizes.erase(sizes.find(before));
  if (after != 0) sizes.insert(after);
}

}  // namespace

void ClientRegistry::Add(ClientHandle& client) {
  const ClientId id = client.session().id;
  clients_[id.value] = &client;
  client.tally_ = {};
  NoteChange(client);
  if (on_add_) on_add_(id);
}

void ClientRegistry::Remove(ClientHandle& client) {
  if (clients_.erase(client.session().id.value) == 0) return;
  const bool was_large = WasLarge(client);
  // It stays outdated, so that NoteChange ignores it.
  Replace(client, {.counts = {}, .outdated = true});
  if (was_large && on_release_) on_release_(totals_);
}

void ClientRegistry::Recount(ClientHandle& client) {
  const uint64_t bytes_before = client.tally_.counts.memory_bytes;
  ClientTally tally = TallyOf(client);
  tally.outdated = client.tally_.outdated;  // the flag says whether outdated_ lists the client
  Replace(client, tally);
  if (tally.counts.memory_bytes < bytes_before && on_release_) on_release_(totals_);
}

void ClientRegistry::MarkOutdated(ClientHandle& client) {
  client.tally_.outdated = true;
  outdated_.push_back(client.session().id);
}

void ClientRegistry::Replace(ClientHandle& client, const ClientTally& tally) {
  const ClientTally before = std::exchange(client.tally_, tally);
  totals_.memory_bytes += tally.counts.memory_bytes - before.counts.memory_bytes;
  totals_.replica_memory_bytes +=
      tally.counts.replica_memory_bytes - before.counts.replica_memory_bytes;
  for (const auto counter : kClientCounters) {
    totals_.*counter += tally.counts.*counter - before.counts.*counter;
  }
  if (before.wait_reason != nullptr) --waiting_[before.wait_reason];
  if (tally.wait_reason != nullptr) ++waiting_[tally.wait_reason];
  ReplaceSize(input_sizes_, before.input_bytes, tally.input_bytes);
  ReplaceSize(output_sizes_, before.output_bytes, tally.output_bytes);
}

const ClientCounts& ClientRegistry::Count() {
  std::erase_if(outdated_, [this](ClientId id) {
    ClientHandle* const client = Find(id);
    // An id is listed twice if its client left and came back.
    if (client == nullptr || !client->tally_.outdated) return true;
    Replace(*client, TallyOf(*client));
    return !client->tally_.outdated;
  });
  return totals_;
}

}  // namespace norn
