#include "engine/base/knob.h"

#include <algorithm>
#include <array>

#include "engine/base/check.h"

namespace norn {
namespace {

// clang-format off
constexpr auto kKnobs = std::to_array<KnobRow>({
    {"index-scan-keys", 1, "keys that a new or loaded index reads at once; the rest is backfilled"},
    {"index-step-keys", 1, "keys of one step of a backfill"},
    {"upkeep-slice-us", 1, "what one slice of expiry or eviction may cost"},
    {"flush-at-once-bytes", 1, "bytes that FLUSHALL SYNC frees at once; more is freed in slices"},
    {"expire-buckets", 1, "buckets after which expiry decides whether to go on"},
    {"index-move-steps", 1, "steps of one slice of an index's compaction"},
    {"graph-piece-steps", 1, "steps that go into one stored piece of a vector graph"},
    {"graph-restore-steps", 1, "steps of one slice of restoring a stored graph"},
    {"free-at-once", 1, "allocations of a value that is freed at once; a larger one is freed in slices"},
    {"free-slice", 1, "allocations of such a slice"},
    {"recount-slice", 1, "keys that such a slice counts for key-groups"},
    {"prefix-slice", 1, "keys that MEMORY PREFIXES walks between two yields"},
    {"scan-keys", 1, "keys that one step of SCAN or KEYS visits"},
    {"small-request-bytes", 1, "what a request builds before it draws on the node's memory"},
    {"cursor-chunk-keys", 1, "keys of a cursor that are packed together"},
    {"cursor-window-bytes", 1, "rows that a cursor gathers from the shards at once"},
    {"snapshot-piece-bytes", 1, "what a shard hands to the writer of a snapshot at once"},
    {"snapshot-queue-bytes", 1, "unwritten bytes at which the walk of a snapshot waits"},
    {"held-value-bytes", 1, "bytes of a value that a snapshot encodes in pieces"},
    {"defrag-slice", 1, "blocks of one slice of defragmentation"},
    {"dictionary-bytes", 64, "bytes of sampled values in a compression dictionary"},
    {"load-batch-keys", 1, "keys that a load gives to another executor at once"},
    {"load-turn-commands", 1, "commands of a log that are loaded before others get a turn"},
    {"copy-read-bytes", 16, "bytes of a full copy that are loaded before others get a turn"},
    {"decode-piece-bytes", 64, "work of decoding a snapshot or a long payload after which others get a turn"},
    {"long-payload-bytes", 1, "length from which RESTORE decodes its payload before it takes a token"},
    {"log-unsynced-bytes", 1, "unsynced bytes at which appendfsync everysec syncs early"},
    {"remote-batch-bytes", 1, "memory of the commands of a remote write that run as one batch"},
    {"remote-page-samples", 1, "samples that a remote read fetches at once"},
    {"log-slab-bytes", 512, "memory that the log takes at once for bytes that are not yet safe"},
    {"copy-votes", 1, "reads of a string in a contended shard after which a thread copies it"},
    {"parallel-apply-bytes", 32, "bytes of the stream for each further thread that applies them"},
    {"apply-busy-percent", 1, "share of its time spent applying from which a replica reports that it is limited"},
    {"throttle-lag-us", 1, "lag of such a replica from which its primary slows writers"},
    {"offload-permille", 300, "load of a node from which the feeds of replicas leave executor 0"},
    {"journal-parcel-bytes", 16, "effects that are copied on their way to executor 0; longer ones take their buffer along"},
    {"client-batch-commands", 1, "commands of a connection that run as one batch"},
    {"client-placed-bytes", 4, "length from which an arg is read into a block of its own"},
    {"client-unanswered-bytes", 64, "input with long args after which the replies so far leave"},
    {"client-fibers", 1, "clients of a thread above which they give up their fibers between requests, and are served in batches"},
    {"batch-clients", 1, "clients whose requests are read before the first of them runs"},
    {"blocked-fibers", 1, "blocked commands of an executor from which on a further one gives up its fiber"},
    {"endpoint-wave-commands", 1, "commands of a pipeline that an endpoint has under way at once"},
    {"endpoint-frame-bytes", 16, "data of one stream in one frame of an endpoint's link"},
    {"push-bytes", 1, "waiting messages at which a subscriber is written to at once"},
    {"feed-wants", 1, "subscriptions that an endpoint tells another node in one command"},
    {"endpoint-publishes", 1, "PUBLISH commands of a pipeline whose subscribers are counted together"},
    {"feed-piece-bytes", 128, "what a primary sends to a replica at once"},
    {"copy-spool-bytes", 64, "unsent bytes at which a full copy waits for its replicas"},
    {"spool-after-bytes", 64, "bytes of a syncing replica's stream in memory above which they go to disk"},
    {"spool-piece-bytes", 64, "bytes of that stream that are written or read at once"},
    {"link-read-bytes", 16, "what a replica reads from its primary at once"},
    {"link-batch-commands", 1, "commands that a replica applies as one batch"},
    {"commit-batches", 1, "uncommitted batches that the commit gate tells apart"},
    {"move-portion-keys", 1, "keys of one portion of a slot that moves"},
    {"move-portion-bytes", 16, "bytes of such a portion"},
    {"tier-batch-bytes", 1, "bytes of cold values that a snapshot reads together"},
    {"move-value-bytes", 1, "bytes of a value that moves as many commands"},
    {"move-part-bytes", 64, "bytes of such a command that are sent at once"},
    {"move-queue-bytes", 16, "unsent bytes at which the copy of a moving slot waits"},
    {"move-piece-bytes", 16, "bytes of one piece of that queue"},
    {"move-batch-commands", 1, "commands that the target of a move applies as one batch"},
    {"voter-gone-ms", 1, "how long an absent node keeps its votes; never less than two node timeouts"},
});
// clang-format on

// By row; 0: not set.
constinit std::array<size_t, kKnobs.size()> knob_values = {};

size_t& ValueOfKnob(std::string_view id) {
  const KnobRow* const row = FindKnob(id);
  CHECK(row != nullptr);
  return knob_values[static_cast<size_t>(row - kKnobs.data())];
}

}  // namespace

std::span<const KnobRow> KnobTable() { return kKnobs; }

const KnobRow* FindKnob(std::string_view id) {
  const auto row = std::ranges::find(kKnobs, id, &KnobRow::id);
  return row == kKnobs.end() ? nullptr : &*row;
}

void Knob::SetAll(const KnobSettings& settings) {
  knob_values = {};
  for (const auto& [id, value] : settings) {
    ValueOfKnob(id) = value;
    CHECK(value >= FindKnob(id)->least);
  }
  any_set = !settings.empty();
}

size_t Knob::Lookup(std::string_view id, size_t usual) {
  const size_t value = ValueOfKnob(id);
  return value != 0 ? value : usual;
}

}  // namespace norn
