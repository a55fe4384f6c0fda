// Time series in a cluster whose slots move, whose primaries are replaced and whose nodes take snapshots. Each hash tag has one writer,
// and these series:
//
//   raw    samples in any order, duplicates and deletions
//   max    the destination of a rule of `raw`
//   kept   the same writes, under a retention that changes
//   rest   never changes; queries by label at every node must find all of them
//
// A Prometheus writes to one node, which forwards to the others; no sample that it has sent with success may be missing.
//
// The model is a map for each series, and computes `max` from all of `raw`. At the end each replica must hold the same bytes.

#include <algorithm>
#include <map>

#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/moving_cluster.h"
#include "scenarios/testbed/workloads/models/remote_storage.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kSeriesTags = 4;
constexpr size_t kSeriesReaders = 2;
constexpr int64_t kSeriesBucketMs = 20;
constexpr std::string_view kSeriesKinds[] = {"kept", "max", "raw", "rest"};

using ModelSamples = std::map<int64_t, double>;

std::string TextOfSeriesReply(const Reply& reply) {
  std::string text = reply.text.empty() ? "" : reply.text + " ";
  for (const Reply& element : reply.elements) text += TextOfSeriesReply(element);
  return text;
}

std::string TextOfSamples(const ModelSamples& samples) {
  std::string text;
  for (const auto& [time_ms, value] : samples) {
    text += fmt::format("{} {} ", time_ms, DoubleText(value).view());
  }
  return text;
}

struct SeriesModel {
  int64_t newest_ms() const { return raw.empty() ? 0 : raw.rbegin()->first; }

  ModelSamples ClosedBuckets() const {
    ModelSamples buckets;
    for (const auto& [time_ms, value] : raw) {
      const int64_t start_ms = time_ms / kSeriesBucketMs * kSeriesBucketMs;
      if (start_ms + kSeriesBucketMs > newest_ms()) break;
      const auto at = buckets.emplace(start_ms, value).first;
      at->second = std::max(at->second, value);
    }
    return buckets;
  }
  void Expire() {
    if (kept.empty()) return;
    kept.erase(kept.begin(), kept.lower_bound(kept.rbegin()->first - retention_ms));
  }

  ModelSamples raw;
  ModelSamples kept;
  int64_t retention_ms = 100;
};

class SeriesClusterDrill {
 public:
  explicit SeriesClusterDrill(Site& site) : site_(site), cluster_(site, kSeriesTags) {
    Links links = cluster_.NewLinks();
    for (size_t tag = 0; tag < kSeriesTags; ++tag) {
      for (const std::string_view kind : kSeriesKinds) {
        Expect(links, tag, Args("TS.CREATE {} LABELS kind {}", KeyOf(tag, kind), kind), "OK ");
      }
      cluster_.Call(links, tag, Args("TS.ALTER {} RETENTION 100", KeyOf(tag, "kept")));
      cluster_.Call(links, tag, Args("TS.MADD {0} 1 {1} {0} 2 0.5", KeyOf(tag, "rest"), tag));
      cluster_.Call(links, tag,
                    Args("TS.CREATERULE {} {} AGGREGATION max {}", KeyOf(tag, "raw"),
                         KeyOf(tag, "max"), kSeriesBucketMs));
      AppendBatch(links, tag, 140);  // more than the uncompressed head takes
    }
  }

  void Play() {
    site_.Together(2 + kSeriesTags + kSeriesReaders, [this](size_t role) {
      if (role == 0) return Disturb();
      if (role > kSeriesTags + kSeriesReaders) return WriteAsPrometheus();
      Links links = cluster_.NewLinks();
      while (!over_) {
        role <= kSeriesTags ? Change(links, role - 1) : Query(links);
        // Dense when a disturbance begins; a long wait costs few commands.
        site_.Sleep(Duration::Nanos((site_.Now() - began_).ns / 3 + 1000));
      }
    });
    site_.Judge(CheckId::kRepliesTrue, answered_ > 0 ? "" : "no query was answered");
    Links links = cluster_.NewLinks();
    for (size_t tag = 0; tag < kSeriesTags; ++tag) CompareWithModel(links, tag);
    AppendWithoutDestination(links, 0);
    CompareCopies(links);
    for (size_t tag = 0; tag < kSeriesTags; ++tag) CompareRemoteSamples(tag);
  }

 private:
  using Links = MovingCluster::Links;

  static std::string KeyOf(size_t tag, std::string_view kind) {
    return MovingCluster::Tag(tag).append(kind);
  }

  void JudgeReply(const Words& command, const Reply& reply, const std::string& expected) {
    const std::string text = TextOfSeriesReply(reply);
    const auto same = static_cast<size_t>(
        std::mismatch(text.begin(), text.end(), expected.begin(), expected.end()).first -
        text.begin());
    const size_t from = same - std::min<size_t>(same, 30);
    site_.Judge(CheckId::kRepliesTrue,
                text == expected ? ""
                                 : fmt::format("{} replied '...{}', not '...{}'", Shown(command),
                                               text.substr(from, 90), expected.substr(from, 90)));
  }
  void Expect(Links& links, size_t tag, const Words& command, const std::string& expected) {
    JudgeReply(command, cluster_.Call(links, tag, command), expected);
  }

  // ---- writers ----

  double DrawValue() {
    const auto hundredths = static_cast<double>(site_.prng().Between(-500, 5000));
    return hundredths / (site_.prng().OneIn(12) ? 7 : 100);
  }

  void AppendBatch(Links& links, size_t tag, int64_t count) {
    SeriesModel& model = models_[tag];
    Words command = {"TS.MADD"};
    std::string times;
    for (int64_t i = 0; i < count; ++i) {
      const int64_t time_ms = model.newest_ms() + site_.prng().Between(1, 9);
      const double value = model.raw[time_ms] = DrawValue();
      command.insert(command.end(), {KeyOf(tag, "raw"), std::to_string(time_ms),
                                     std::string(DoubleText(value).view())});
      times += fmt::format("{} ", time_ms);
    }
    Expect(links, tag, command, times);
  }

  void Add(Links& links, size_t tag, std::string_view kind, int64_t time_ms) {
    SeriesModel& model = models_[tag];
    ModelSamples& samples = kind == "raw" ? model.raw : model.kept;
    const double value = DrawValue();
    const std::string_view policy = site_.Pick<std::string_view>({"LAST", "SUM"});
    const bool too_old = kind == "kept" && !samples.empty() &&
                         time_ms < samples.rbegin()->first - model.retention_ms;
    Expect(links, tag,
           Args("TS.ADD {} {} {} ON_DUPLICATE {}", KeyOf(tag, kind), time_ms,
                DoubleText(value).view(), policy),
           too_old ? "ERR TSDB: Timestamp is older than retention " : fmt::format("{} ", time_ms));
    if (too_old) return;
    const auto [at, added] = samples.emplace(time_ms, value);
    if (!added) at->second = policy == "SUM" ? at->second + value : value;
    model.Expire();
  }

  void Change(Links& links, size_t tag) {
    SeriesModel& model = models_[tag];
    const int64_t late_ms = std::max<int64_t>(model.newest_ms() - site_.prng().Between(1, 300), 0);
    const uint64_t choice = site_.prng().Below(16);
    if (choice < 4) return AppendBatch(links, tag, site_.prng().Between(1, 6));
    if (choice < 7) return Add(links, tag, "raw", late_ms);
    if (choice < 12) return Add(links, tag, "kept", choice < 10 ? model.newest_ms() : late_ms);
    if (choice == 12) {
      const int64_t to_ms = std::min(late_ms + 25, model.newest_ms() - 1);
      const size_t erased = std::erase_if(model.raw, [&](const auto& sample) {
        return late_ms <= sample.first && sample.first <= to_ms;
      });
      return Expect(links, tag, Args("TS.DEL {} {} {}", KeyOf(tag, "raw"), late_ms, to_ms),
                    fmt::format("{} ", erased));
    }
    if (choice == 13) {
      model.retention_ms = site_.Pick<int64_t>({30, 100, 1000});
      model.Expire();
      return Expect(links, tag,
                    Args("TS.ALTER {} RETENTION {}", KeyOf(tag, "kept"), model.retention_ms),
                    "OK ");
    }
    if (choice == 14) CompareWithModel(links, tag);
  }

  void CompareWithModel(Links& links, size_t tag) {
    const SeriesModel& model = models_[tag];
    // A rule whose keys were at different nodes catches up when the next bucket closes.
    const size_t edges = migration_edges_;
    Add(links, tag, "raw", model.newest_ms() + kSeriesBucketMs);
    if (edges % 2 == 0 && edges == migration_edges_) {
      Expect(links, tag, Args("TS.RANGE {} - +", KeyOf(tag, "max")),
             TextOfSamples(model.ClosedBuckets()));
    }
    Expect(links, tag, Args("TS.RANGE {} - +", KeyOf(tag, "raw")), TextOfSamples(model.raw));
    Expect(links, tag, Args("TS.RANGE {} - +", KeyOf(tag, "kept")), TextOfSamples(model.kept));
  }

  // A rule waits while its destination is missing, and catches up when that is restored.
  void AppendWithoutDestination(Links& links, size_t tag) {
    const std::string destination = KeyOf(tag, "max");
    const Reply payload = cluster_.Call(links, tag, {"DUMP", destination});
    Expect(links, tag, {"DEL", destination}, "1 ");
    AppendBatch(links, tag, 3 * kSeriesBucketMs);
    Expect(links, tag, {"RESTORE", destination, "0", payload.text}, "OK ");
    CompareWithModel(links, tag);
  }

  void WriteAsPrometheus() {
    for (int64_t time_ms = 1; !over_; ++time_ms) {
      const size_t tag = site_.prng().Below(kSeriesTags);
      const double value = DrawValue();
      cluster_.BetweenKills([&] {
        if (!RemoteWrite(site_, 0, RemotePrefix(tag), {{"web", {{time_ms, value}}}})) return;
        remote_[tag][time_ms] = value;
      });
      site_.Sleep(Duration::Nanos((site_.Now() - began_).ns / 3 + 1000));
    }
  }

  static std::string RemotePrefix(size_t tag) { return MovingCluster::Tag(tag).append("prom:"); }

  // ---- readers ----

  void CompareRemoteSamples(size_t tag) {
    const SamplesByTime read = RemoteRead(site_, RemotePrefix(tag), "web", 0, INT32_MAX)["web"];
    site_.Judge(CheckId::kRepliesTrue, std::ranges::includes(read, remote_[tag])
                                           ? ""
                                           : "a remote read lacks samples that were written");
  }

  void Query(Links& links) {
    std::string keys, last_samples;
    for (size_t tag = 0; tag < kSeriesTags; ++tag) {
      for (const std::string_view kind : kSeriesKinds) keys += KeyOf(tag, kind) + " ";
      last_samples += KeyOf(tag, "rest") + " 2 0.5 ";
    }
    const std::pair<std::string_view, std::string> queries[] = {
        {"TS.QUERYINDEX kind=(kept,max,raw,rest)", keys},
        {"TS.QUERYLABELS VALUES kind", "kept max raw rest "},
        {"TS.MGET FILTER kind=rest", last_samples},
        {"TS.MRANGE - + FILTER kind=rest GROUPBY kind REDUCE sum", "kind=rest 1 6 2 2 "}};
    const auto& [line, expected] = queries[site_.prng().Below(std::size(queries))];
    const std::optional<Reply> reply = cluster_.AskAnyNode(links, SplitArgs(line));
    if (!reply) return;
    ++answered_;
    JudgeReply(SplitArgs(line), *reply, expected);
  }

  // ---- disturbances ----

  void Disturb() {
    for (int64_t round = 0; round < site_.settings().rounds; ++round) {
      cluster_.AwaitReplicas();
      began_ = site_.Now();
      site_.Sleep(Duration::Millis(1));
      const size_t tag = site_.prng().Below(kSeriesTags);
      Link(site_, cluster_.PrimaryOf(tag), Link::Errors::kAllPass)
          .Call(site_.Pick({"BGSAVE", "BGREWRITEAOF", "PING"}));
      const uint64_t choice = site_.prng().Below(6);
      if (choice >= 4) {
        cluster_.FailOver(tag, /*kills=*/choice == 4);
        continue;
      }
      ++migration_edges_;
      cluster_.MoveSlot(tag, /*by_key=*/choice < 3, [this] {
        began_ = site_.Now();
        site_.Sleep(Duration::Micros(300));
      });
      ++migration_edges_;
    }
    over_ = true;
  }

  void CompareCopies(Links& links) {
    cluster_.AwaitReplicas();
    for (size_t tag = 0; tag < kSeriesTags; ++tag) {
      for (const std::string_view kind : kSeriesKinds) {
        const Words dump = {"DUMP", KeyOf(tag, kind)};
        const Reply original = cluster_.Call(links, tag, dump);
        // Just after a move, a claim of the source may reach the replica before its own primary's.
        Reply copy;
        site_.Await(CheckId::kCopiesEqual, Duration::Seconds(1), [&] {
          copy = links[cluster_.ReplicaOf(tag)].Pipeline({{"READONLY"}, dump})[1];
          return copy.IsError() ? copy.text : "";
        });
        site_.Judge(CheckId::kCopiesEqual,
                    original == copy ? "" : dump[1] + " differs at its replica");
      }
    }
  }

  Site& site_;
  MovingCluster cluster_;
  SeriesModel models_[kSeriesTags];
  size_t migration_edges_ = 0;  // odd while a slot moves
  SamplesByTime remote_[kSeriesTags];
  size_t answered_ = 0;
  Instant began_ = site_.Now();
  bool over_ = false;
};

}  // namespace

void SeriesCluster(Site& site) { SeriesClusterDrill(site).Play(); }

}  // namespace norn::scenarios::workloads
