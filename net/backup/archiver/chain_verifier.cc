#include "net/backup/archiver/chain_verifier.h"

#include <algorithm>
#include <utility>

namespace norn::net::archive {
namespace {

constexpr uint64_t kPartsProbedInStep = 4;
constexpr size_t kObjectsReadInStep = 16;
// About 2 GB a day.
constexpr int64_t kBytesReadInStep = int64_t{256} * 1024;
constexpr int64_t kBytesReadInBurst = int64_t{16} << 20;
constexpr Duration kChainListPeriodMax = Duration::Seconds(300);
constexpr int64_t kChainListPauseForSegmentMs = 20;

}  // namespace

absl::Status ChainVerifier::Step(SealedStore& store, const Request& request) {
  const bool lists = request.now >= list_at_ || request.base != chain_.base;
  absl::Status status = lists ? List(store, request) : absl::OkStatus();
  if (status.ok()) status = ProbeBase(store);
  if (status.ok() && lists) status = CountParts(store);
  if (status.ok()) status = ReadSome(store);
  if (status.ok()) return status;
  list_at_ = Instant::Past();
  return lists || !IsUnreadable(status) ? status : Step(store, request);
}

absl::Status ChainVerifier::List(SealedStore& store, const Request& request) {
  absl::StatusOr<Catalog> catalog = Catalog::LoadHeads(store);
  if (!catalog.ok()) return absl::UnavailableError(catalog.status().message());
  has_record_ = catalog->Find(request.history) != nullptr;
  absl::StatusOr<Chain> chain = catalog->LoadChainTo(store, request.history, request.offset);
  if (!chain.ok()) return chain.status();
  if (request.base && chain->base.offset < request.base->offset) {
    return absl::DataLossError(request.base->Path() + " is missing");
  }
  if (chain->base != chain_.base) {
    stable_since_ = request.now;
    next_part_ = 0;
    next_offset_ = 0;
  }
  chain_ = *std::move(chain);
  segments_.clear();
  for (size_t link = 0; link < chain_.links.size(); ++link) {
    const absl::StatusOr<std::vector<SegmentName>> names = SegmentsOf(store, chain_.links[link]);
    if (!names.ok()) return names.status();
    for (const SegmentName& name : *names) segments_.push_back({link, name});
  }
  list_at_ =
      request.now + std::max(std::min((request.now - stable_since_) / 16, kChainListPeriodMax),
                             Duration::Millis(std::ssize(segments_) * kChainListPauseForSegmentMs));
  return absl::OkStatus();
}

absl::Status ChainVerifier::ProbeBase(SealedStore& store) {
  const absl::StatusOr<BaseRecord> record = ReadBase(store, chain_.base);
  if (!record.ok()) return record.status();
  parts_ = record->parts;
  // The key may have changed while the base was written, so its first part tells.
  const absl::StatusOr<std::string> key = store.KeyOf(PartPath(chain_.base.PartPrefix(), 0));
  if (!key.ok()) return key.status();
  const absl::StatusOr<std::vector<std::string>> keys = store.KeyIds();
  if (!keys.ok()) return keys.status();
  has_old_key_ = *key != keys->front();
  absl::Status status;
  for (uint64_t left = std::min(parts_, kPartsProbedInStep); left > 0 && status.ok(); --left) {
    status = store.Probe(PartPath(chain_.base.PartPrefix(), probed_parts_ % parts_));
    if (status.ok()) ++probed_parts_;
  }
  return status;
}

absl::Status ChainVerifier::CountParts(SealedStore& store) {
  if (parts_ <= kPartsProbedInStep) return absl::OkStatus();
  const std::string prefix = chain_.base.PartPrefix();
  const std::string name = prefix.substr(prefix.find('/') + 1);
  uint64_t found = 0;
  absl::Status status = store.List(kPartDirectory, name, [&](std::string_view part) {
    if (part == PartPath(name, found)) ++found;
    return found < parts_ && part.starts_with(name);
  });
  if (!status.ok() || found == parts_) return status;
  return absl::DataLossError(PartPath(prefix, found) + " is missing");
}

absl::Status ChainVerifier::ReadSome(SealedStore& store) {
  spent_bytes_ = std::max<int64_t>(spent_bytes_ - kBytesReadInStep, 0);
  for (size_t left = kObjectsReadInStep; left > 0 && spent_bytes_ < kBytesReadInBurst; --left) {
    if (next_part_ < parts_) {
      const absl::StatusOr<std::string> part =
          GetNeeded(store, PartPath(chain_.base.PartPrefix(), next_part_));
      if (!part.ok()) return part.status();
      spent_bytes_ += std::ssize(*part);
      ++next_part_;
      continue;
    }
    const auto next = std::ranges::find_if(segments_, [this](const LinkedSegment& one) {
      return std::min(one.name.end, chain_.links[one.link].to) > next_offset_;
    });
    if (next == segments_.end()) {
      next_part_ = 0;
      next_offset_ = 0;
      break;
    }
    const Chain::Link& link = chain_.links[next->link];
    const absl::StatusOr<Segment> segment = ReadSegment(store, link.history, next->name);
    if (!segment.ok()) return segment.status();
    spent_bytes_ += std::ssize(segment->stream);
    next_offset_ = std::min(segment->end(), link.to);
  }
  return absl::OkStatus();
}

}  // namespace norn::net::archive
