#include "engine/families/tdigest/t_digest.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "engine/base/number.h"

namespace norn {
namespace {

constexpr double kWeightMax = 0x1p53;  // doubles count no further
constexpr double kFarthest = std::numeric_limits<double>::max();

bool IsCentroid(const Centroid& node) {
  return std::isfinite(node.mean) && node.weight >= 1 && node.weight <= kWeightMax &&
         node.weight == std::floor(node.weight);
}

}  // namespace

const NamedType kTDigestType = {.name = "TDIS-TYPE", .version = 0, .load = TDigest::Load};

bool TDigest::Add(std::span<const double> values) {
  if (static_cast<double>(values.size()) > kWeightMax - weight_) return false;
  for (const double value : values) AddNode({value, 1});
  return true;
}

bool TDigest::AddAllOf(const TDigest& other) {
  if (other.weight_ > kWeightMax - weight_) return false;
  Merge();
  for (const Centroid& node : other.Ask().centroids) AddNode(node);
  if (other.weight_ > 0) {
    min_ = std::min(min_, other.min_);
    max_ = std::max(max_, other.max_);
  }
  return true;
}

void TDigest::AddNode(const Centroid& node) {
  if (static_cast<int64_t>(nodes_.size()) >= capacity() - 1) Merge();
  // -0 becomes 0, or the order of equal nodes would show (I1).
  const double mean = node.mean + 0.0;
  min_ = nodes_.empty() ? mean : std::min(min_, mean);
  max_ = nodes_.empty() ? mean : std::max(max_, mean);
  nodes_.push_back({mean, node.weight});
  weight_ += node.weight;
  answers_.reset();
}

void TDigest::Merge() {
  if (nodes_.empty()) return;
  MergeNeighbours(static_cast<double>(compression_), &nodes_);
  merged_ = nodes_.size();
  ++merges_;
}

std::vector<Centroid> TDigest::Sorted() const {
  std::vector<Centroid> nodes = nodes_;
  std::sort(nodes.begin(), nodes.end());
  return nodes;
}

Distribution TDigest::Ask() const {
  if (!answers_) {
    answers_ = nodes_;
    MergeNeighbours(static_cast<double>(compression_), &*answers_);
    answers_->shrink_to_fit();
  }
  return {*answers_, weight_, min_, max_};
}

const NamedType& TDigest::type() const { return kTDigestType; }

std::unique_ptr<Object> TDigest::Copy() const {
  auto copy = std::make_unique<TDigest>(*this);
  copy->answers_.reset();
  return copy;
}

void TDigest::Save(ValueWriter& out) const {
  const std::vector<Centroid> nodes = Sorted();
  out.Double(static_cast<double>(compression_));
  out.Double(nodes.empty() ? kFarthest : min_);
  out.Double(nodes.empty() ? -kFarthest : max_);
  out.Signed(capacity());
  out.Signed(static_cast<int64_t>(nodes.size()));
  out.Signed(0);  // unmerged nodes
  out.Signed(merges_);
  out.Double(weight_);
  out.Double(0);  // that of unmerged nodes
  for (const Centroid& node : nodes) out.Double(node.mean);
  for (const Centroid& node : nodes) out.Double(node.weight);
}

std::unique_ptr<NamedObject> TDigest::Load(int version, ValueReader& in, const TypeRules&) {
  const auto fail = [&](std::string_view what) {
    if (in.ok()) in.Fail(what);
    return nullptr;
  };
  const double compression = in.Double(), min = in.Double(), max = in.Double();
  const int64_t capacity = in.Signed(), nodes = in.Signed();
  const int64_t unmerged = in.Signed(), merges = in.Signed();
  in.Double();
  in.Double();
  if (version != 0 || !(compression >= 1 && compression <= kCompressionMax)) {
    return fail("its compression");
  }
  auto digest = std::make_unique<TDigest>(static_cast<int64_t>(compression));
  if (!in.ok() || nodes < 0 || nodes > capacity || capacity != digest->capacity()) {
    return fail("so many centroids");
  }
  for (int64_t i = 0; i < nodes && in.ok(); ++i) digest->nodes_.push_back({in.Double() + 0.0, 0});
  for (Centroid& node : digest->nodes_) {
    node.weight = in.Double();
    digest->weight_ += node.weight;
    if (node.weight != 0 && !IsCentroid(node)) return fail("a centroid");
  }
  if (!in.ok() || digest->weight_ > kWeightMax) return fail("its weight");
  // Redis' module merges all nodes before it saves them, but for a single value. That is left out, and once it was read back there, it
  // goes on as a node without weight.
  std::erase_if(digest->nodes_, [](const Centroid& node) { return node.weight == 0; });
  const bool is_single = nodes == 0 && unmerged == 1;
  if (nodes > 0 || is_single) {
    if (!std::isfinite(min) || !std::isfinite(max)) return fail("its ends");
    digest->min_ = min + 0.0;
    digest->max_ = max + 0.0;
  }
  if (is_single) digest->AddNode({min, 1});
  digest->merged_ = digest->nodes_.size();
  digest->merges_ = merges;
  return digest;
}

void TDigest::MixInto(DatasetDigest& digest) const {
  digest.Mix(Int64Text(compression_).view());
  digest.Mix(Int64Text(merges_).view());
  digest.Mix(DoubleText(min_).view());
  digest.Mix(DoubleText(max_).view());
  for (const Centroid& node : Sorted()) {
    digest.Mix(DoubleText(node.mean).view());
    digest.Mix(DoubleText(node.weight).view());
  }
}

void TDigest::EmitRebuild(std::string_view key, EmitCommand emit) const {
  EmitRestore(*this, key, emit);
}

}  // namespace norn
