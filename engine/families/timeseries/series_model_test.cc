// The model: time series as maps. A rule's bucket is computed from the samples that the rule has seen.

#include "engine/families/drawn/testing_model.h"

namespace norn::reference {
namespace {

using TimedValues = std::map<int64_t, double>;

struct ModelRule {
  std::string function;
  int64_t bucket_ms;
  std::set<int64_t>
      unseen;  // times that are older than the rule, until it computes their bucket again
};

struct ModelSeries {
  int64_t floor_ms() const {
    return retention_ms == 0 || samples.empty() ? 0 : samples.rbegin()->first - retention_ms;
  }
  void Expire() { samples.erase(samples.begin(), samples.lower_bound(floor_ms())); }

  TimedValues samples;
  int64_t retention_ms = 0;
  std::string policy = "block";
  std::map<std::string, ModelRule> rules;
  std::string source;
};

constexpr char kNoSeries[] = "-ERR TSDB: the key does not exist";

std::string OptionOfSeries(const Words& words, const std::string& name,
                           const std::string& otherwise) {
  const auto at = std::find(words.begin(), words.end(), name);
  return at == words.end() ? otherwise : at[1];
}

TimedValues InBuckets(const TimedValues& samples, const ModelRule& rule) {
  TimedValues buckets;
  for (const auto& [time_ms, value] : samples) {
    if (rule.unseen.contains(time_ms)) continue;
    const double term = rule.function == "count" ? 1 : value;
    const auto [at, first] = buckets.emplace(time_ms / rule.bucket_ms * rule.bucket_ms, term);
    if (first || rule.function == "first") continue;
    at->second = rule.function == "max" ? std::max(at->second, term) : at->second + term;
  }
  return buckets;
}

std::string ShownSample(const TimedValues::value_type& sample) {
  return Array({Int(sample.first), "+" + std::string(DoubleText(sample.second).view())});
}

class SeriesCommandsModel {
 public:
  explicit SeriesCommandsModel(Model& model) : model_(model) {}

  std::string Add(const std::string& key, int64_t time_ms, double value, std::string policy) {
    ModelSeries& series = model_.MakeOwn<ModelSeries>(key);
    if (policy.empty()) policy = series.policy;
    if (time_ms < series.floor_ms()) return "-ERR TSDB: Timestamp is older than retention";
    const TimedValues before = series.samples;
    const auto [at, added] = series.samples.emplace(time_ms, value);
    if (!added && policy == "block") {
      return "-ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to "
             "BLOCK mode, or either current or new value is NaN and DUPLICATE_POLICY is "
             "MAX/MIN/SUM";
    }
    if (!added && policy == "sum") at->second += value;
    if (policy == "last" || (policy == "min" && value < at->second) ||
        (policy == "max" && value > at->second)) {
      at->second = value;
    }
    series.Expire();
    const bool repeated = series.samples == before;
    if (!before.empty()) Compact(series, before.rbegin()->first, time_ms, time_ms, repeated);
    return Int(time_ms);
  }

  std::string Increment(const Words& words, double sign) {
    const TimedValues& samples = model_.MakeOwn<ModelSeries>(words[1]).samples;
    const int64_t time_ms = std::stoll(words[4]);
    if (!samples.empty() && time_ms < samples.rbegin()->first) {
      return "-ERR TSDB: timestamp must be equal to or higher than the maximum existing timestamp";
    }
    const double last = samples.empty() ? 0 : samples.rbegin()->second;
    return Add(words[1], time_ms, last + sign * std::stod(words[2]), "last");
  }

  std::string Delete(ModelSeries& series, int64_t from_ms, int64_t to_ms) {
    const int64_t last_ms = series.samples.empty() ? 0 : series.samples.rbegin()->first;
    const size_t erased = std::erase_if(series.samples, [&](const auto& sample) {
      return from_ms <= sample.first && sample.first <= to_ms;
    });
    if (erased > 0) Compact(series, last_ms, from_ms, to_ms, /*repeated=*/false);
    return Int(static_cast<int64_t>(erased));
  }

  TimedValues Read(const ModelSeries& series, const Words& words) {
    TimedValues samples = series.samples;
    if (words.back() != "LATEST" || series.source.empty()) return samples;
    const ModelSeries& source = *model_.FindOwn<ModelSeries>(series.source);
    const ModelRule& rule = source.rules.at(words[1]);
    const TimedValues buckets = InBuckets(source.samples, rule);
    if (buckets.empty()) return samples;
    const int64_t start_ms = buckets.rbegin()->first;
    const bool is_open = start_ms + rule.bucket_ms > source.samples.rbegin()->first;
    if (is_open && (samples.empty() || start_ms > samples.rbegin()->first)) {
      samples.insert(*buckets.rbegin());
    }
    return samples;
  }

 private:
  // Samples in [from_ms, to_ms] have changed; the newest one was at `last_ms`. A repeated sample only adds a missing bucket.
  void Compact(ModelSeries& series, int64_t last_ms, int64_t from_ms, int64_t to_ms,
               bool repeated) {
    for (auto& named : series.rules) {
      ModelRule& rule = named.second;
      TimedValues& destination = model_.FindOwn<ModelSeries>(named.first)->samples;
      const auto start = [&](int64_t time_ms) { return time_ms / rule.bucket_ms * rule.bucket_ms; };
      const int64_t open_ms =
          start(series.samples.empty() ? from_ms : series.samples.rbegin()->first);
      if (repeated && start(from_ms) < open_ms && destination.contains(start(from_ms))) continue;
      const bool appended = from_ms > last_ms;
      const int64_t first_ms = appended ? start(last_ms) : std::min(start(from_ms), open_ms);
      if (!appended) {
        std::erase_if(rule.unseen, [&](int64_t t) { return first_ms <= t && start(t) <= to_ms; });
        std::erase_if(destination, [&](const auto& sample) {
          const int64_t last_closed_ms = std::min(start(to_ms), open_ms - rule.bucket_ms);
          const bool reopened = sample.first >= open_ms && sample.first < start(last_ms);
          return reopened || (first_ms <= sample.first && sample.first <= last_closed_ms);
        });
      }
      for (const auto& [start_ms, value] : InBuckets(series.samples, rule)) {
        if (first_ms <= start_ms && start_ms <= to_ms && start_ms < open_ms)
          destination[start_ms] = value;
      }
    }
  }

  Model& model_;
};

void AddSeriesWrites(Model& model) {
  model.On("TS.CREATE", [&model](const Words& w) -> std::string {
    if (model.FindOwn<ModelSeries>(w[1]) != nullptr) return "-ERR TSDB: key already exists";
    model.MakeOwn<ModelSeries>(w[1]).retention_ms = std::stoll(OptionOfSeries(w, "RETENTION", "0"));
    return "+OK";
  });
  model.On("TS.ALTER", [&model](const Words& w) -> std::string {
    ModelSeries* series = model.FindOwn<ModelSeries>(w[1]);
    if (series == nullptr) return kNoSeries;
    series->retention_ms = std::stoll(w[3]);
    series->policy = OptionOfSeries(w, "DUPLICATE_POLICY", series->policy);
    series->Expire();
    return "+OK";
  });
  model.On("TS.ADD", [&model](const Words& w) {
    return SeriesCommandsModel(model).Add(w[1], std::stoll(w[2]), std::stod(w[3]),
                                          OptionOfSeries(w, "ON_DUPLICATE", ""));
  });
  model.On("TS.MADD", [&model](const Words& w) {
    std::vector<std::string> replies;
    for (size_t at = 1; at < w.size(); at += 3) {
      replies.push_back(model.FindOwn<ModelSeries>(w[at]) == nullptr
                            ? "-ERR TSDB: the key is not a TSDB key"
                            : SeriesCommandsModel(model).Add(w[at], std::stoll(w[at + 1]),
                                                             std::stod(w[at + 2]), ""));
    }
    return Array(replies);
  });
  model.On("TS.INCRBY",
           [&model](const Words& w) { return SeriesCommandsModel(model).Increment(w, 1); });
  model.On("TS.DECRBY",
           [&model](const Words& w) { return SeriesCommandsModel(model).Increment(w, -1); });
  model.On("TS.DEL", [&model](const Words& w) -> std::string {
    ModelSeries* series = model.FindOwn<ModelSeries>(w[1]);
    if (series == nullptr) return kNoSeries;
    return SeriesCommandsModel(model).Delete(*series, std::stoll(w[2]),
                                             w[3] == "+" ? INT64_MAX : std::stoll(w[3]));
  });
}

void AddSeriesRules(Model& model) {
  model.On("TS.CREATERULE", [&model](const Words& w) -> std::string {
    ModelSeries* source = model.FindOwn<ModelSeries>(w[1]);
    ModelSeries* destination = model.FindOwn<ModelSeries>(w[2]);
    if (source == nullptr || destination == nullptr) return kNoSeries;
    if (!destination->source.empty())
      return "-ERR TSDB: the destination key already has a src rule";
    destination->source = w[1];
    ModelRule& rule = source->rules[w[2]] = {w[4], std::stoll(w[5]), {}};
    for (const auto& sample : source->samples) rule.unseen.insert(sample.first);
    return "+OK";
  });
  model.On("TS.DELETERULE", [&model](const Words& w) -> std::string {
    ModelSeries* source = model.FindOwn<ModelSeries>(w[1]);
    if (source == nullptr) return kNoSeries;
    if (source->rules.erase(w[2]) == 0) return "-ERR TSDB: compaction rule does not exist";
    model.FindOwn<ModelSeries>(w[2])->source.clear();
    return "+OK";
  });
}

void AddSeriesReads(Model& model) {
  model.On("TS.GET", [&model](const Words& w) -> std::string {
    const ModelSeries* series = model.FindOwn<ModelSeries>(w[1]);
    if (series == nullptr) return kNoSeries;
    const TimedValues samples = SeriesCommandsModel(model).Read(*series, w);
    return samples.empty() ? "[]" : ShownSample(*samples.rbegin());
  });
  const auto range = [&model](const Words& w) -> std::string {
    const ModelSeries* series = model.FindOwn<ModelSeries>(w[1]);
    if (series == nullptr) return kNoSeries;
    TimedValues samples = SeriesCommandsModel(model).Read(*series, w);
    if (w[3] != "+") samples.erase(samples.upper_bound(std::stoll(w[3])), samples.end());
    const std::string function = OptionOfSeries(w, "AGGREGATION", "");
    if (!function.empty()) samples = InBuckets(samples, {function, std::stoll(w.back()), {}});
    std::vector<std::string> rows;
    for (const auto& sample : samples) rows.push_back(ShownSample(sample));
    if (w[0] == "TS.REVRANGE") std::reverse(rows.begin(), rows.end());
    rows.resize(std::min<size_t>(rows.size(), std::stoul(OptionOfSeries(w, "COUNT", "1000000"))));
    return Array(rows);
  };
  model.On("TS.RANGE", range);
  model.On("TS.REVRANGE", range);
}

const ModelPart kTimeSeries([](Model& model) {
  AddSeriesWrites(model);
  AddSeriesRules(model);
  AddSeriesReads(model);
});

}  // namespace
}  // namespace norn::reference
