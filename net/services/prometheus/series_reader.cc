#include "net/services/prometheus/series_reader.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/families/timeseries/series_list.h"

namespace norn::net {
namespace {

using timeseries::ListedSeries;

constexpr Knob kReadPageSamples("remote-page-samples", 16 * 1024);
// What a key costs a page, in samples. It also leaves room for those that are written after the list was made.
constexpr uint64_t kPageSamplesOfKey = 16;
// The copies of a reply that exist at one time: in the selection, the node's buffer, the pipe and the parser.
constexpr uint64_t kReplyCopies = 4;
constexpr uint64_t kFirstFetchBytes = 128 * 1024;
constexpr size_t kComparisonsAtOnce = 8192;
constexpr size_t kJudgedAtOnce = 1024;

constexpr std::string_view kTooManyFetched = "ERR TSDB: more than ";

class SeriesReader {
 public:
  SeriesReader(const PrometheusQuery& query, HttpCall& call, LocalClient& client, SeriesSink& sink)
      : query_(query),
        call_(call),
        client_(client),
        sink_(sink),
        prefix_(call.request().Parameter("prefix")),
        wants_compactions_(std::ranges::any_of(query.matchers,
                                               [](const std::string& matcher) {
                                                 return matcher.starts_with("time_bucket=") ||
                                                        matcher.starts_with("time_bucket!");
                                               })),
        page_samples_(std::min<uint64_t>(kReadPageSamples.value(), call.BytesMax() / 512)),
        list_share_(call) {}

  void Run() {
    const Reply list = FetchList();
    NeedSuccess(list);
    list_share_.Resize(list.text.size());
    const std::vector<ListedSeries> all = Sorted(list.text);
    for (std::span<const ListedSeries> rest = all; !rest.empty();) {
      rest = rest.subspan(ReadPage(rest));
    }
  }

 private:
  static void NeedSuccess(const Reply& reply) {
    if (reply.IsError()) throw HttpError{StatusOfError(reply.text), reply.text};
  }

  PeerCommand FetchFrom(int64_t from_ms) const {
    return {"TS._FETCH", std::to_string(std::max<int64_t>(from_ms, 0)),
            std::to_string(std::max<int64_t>(query_.to_ms, 0)), "PREFIX", prefix_};
  }

  // Returns false for what the filter matches, but the client did not ask for.
  bool IsWanted(const ListedSeries& series) const {
    std::vector<Label> labels = timeseries::LabelsOfListed(series);
    // Automatic compactions have the labels of their source, and would count twice in a sum.
    const auto bucket = std::ranges::find(labels, "time_bucket", &Label::name);
    if (!series.key.ends_with('}') && bucket != labels.end() &&
        std::ranges::count(labels, "aggregation", &Label::name) > 0) {
      // Where the source has a label of that name, the query means the source.
      const std::string_view suffix = series.key.substr(series.key.rfind('}') + 1);
      if (!wants_compactions_ || suffix.find("_" + std::string(bucket->value)) == suffix.npos)
        return false;
      std::erase_if(labels, [](const Label& label) {
        return label.name == "time_bucket" || label.name == "aggregation";
      });
    }
    if (prefix_.empty()) return true;
    // A longer prefix that begins with this one belongs to another Prometheus.
    const size_t name_at = series.key.find(SeriesNameOf(labels), prefix_.size());
    return name_at == std::string_view::npos || name_at == prefix_.size();
  }

  // The size of a reply is not known before it is made. So this takes memory for a limit, and raises the limit until the reply fits.
  Reply FetchList() {
    for (uint64_t bytes = kFirstFetchBytes;;) {
      list_share_.Resize(bytes);
      PeerCommand command = FetchFrom(query_.from_ms);
      command.insert(command.end(), {"LIST", std::to_string(bytes), "FILTER"});
      command.insert(command.end(), query_.matchers.begin(), query_.matchers.end());
      Reply reply = client_.Ask(command);
      const bool too_long =
          reply.text.ends_with(timeseries::kListTooLong) || reply.text.starts_with(kTooManyFetched);
      if (!reply.IsError() || !too_long) return reply;
      bytes += std::min(bytes < (1 << 20) ? 3 * bytes : bytes / 2, call_.BytesMax() / 8);
      call_.MaybeYield();
    }
  }

  std::vector<ListedSeries> Sorted(std::string_view list) {
    size_t count = 0;
    for (VarintDecoder in(list); !in.done(); ++count) timeseries::ReadListed(in);
    list_share_.Grow(count * sizeof(ListedSeries));
    std::vector<ListedSeries> all;
    all.reserve(count);
    for (VarintDecoder in(list); !in.done();) {
      if (const ListedSeries series = timeseries::ReadListed(in); IsWanted(series))
        all.push_back(series);
      if (--count % kJudgedAtOnce == 0) call_.MaybeYield();
    }
    size_t comparisons = 0;
    std::sort(all.begin(), all.end(), [&](const ListedSeries& a, const ListedSeries& b) {
      if (++comparisons % kComparisonsAtOnce == 0) call_.MaybeYield();
      return timeseries::ListedBefore(a, b);
    });
    return all;
  }

  // Returns [[key, labels, samples]...] in the order of the keys, with at most page_samples_ of each.
  Reply FetchKeys(std::span<const ListedSeries> page, int64_t from_ms) {
    call_.MaybeYield();
    PeerCommand command = FetchFrom(from_ms);
    command.insert(command.end(), {"LIMIT", std::to_string(2 * page_samples_), "KEYS",
                                   std::to_string(page.size())});
    for (const ListedSeries& series : page) command.emplace_back(series.key);
    command.insert(command.end(), {"COUNT", std::to_string(page_samples_)});
    return client_.Ask(command);
  }

  // Reads some of the first series, and returns how many.
  size_t ReadPage(std::span<const ListedSeries> rest) {
    size_t count = 0;
    uint64_t samples = 0, key_bytes = 0;
    for (; count < rest.size(); ++count) {
      const uint64_t more = std::min(rest[count].samples, page_samples_) + kPageSamplesOfKey;
      if (count > 0 && samples + more > page_samples_) break;
      samples += more;
      key_bytes += rest[count].key.size();
    }
    const HttpCall::Share share(call_,
                                kReplyCopies * (samples * sizeof(timeseries::Sample) + key_bytes));
    Reply fetched = FetchKeys(rest.first(count), query_.from_ms);
    if (fetched.text.starts_with(kTooManyFetched)) {  // they have grown
      count = 1;
      fetched = FetchKeys(rest.first(count), query_.from_ms);
    }
    NeedSuccess(fetched);
    for (const ListedSeries& series : rest.first(count)) Deliver(series, fetched);
    return count;
  }

  // Returns no samples if the series has gone since the list was made.
  static std::vector<timeseries::Sample> SamplesIn(const Reply& fetched, std::string_view key) {
    const auto found =
        std::partition_point(fetched.elements.begin(), fetched.elements.end(),
                             [key](const Reply& series) { return series.elements[0].text < key; });
    if (found == fetched.elements.end() || found->elements[0].text != key) return {};
    auto samples = timeseries::SamplesOfBytes(found->elements[2].text);
    CHECK(samples.has_value());
    return *std::move(samples);
  }

  void Deliver(const ListedSeries& series, const Reply& fetched) {
    std::vector<timeseries::Sample> samples = SamplesIn(fetched, series.key);
    if (samples.empty()) return;
    sink_.BeginSeries(timeseries::LabelsOfListed(series));
    while (!samples.empty()) {
      sink_.AddSamples(samples);
      call_.state().stats.http.read_samples += samples.size();
      const int64_t last_ms = samples.back().time_ms;
      if (samples.size() < page_samples_ || last_ms >= query_.to_ms) break;
      const Reply next = FetchKeys({&series, 1}, last_ms + 1);
      NeedSuccess(next);
      samples = SamplesIn(next, series.key);
    }
    sink_.EndSeries();
  }

  const PrometheusQuery& query_;
  HttpCall& call_;
  LocalClient& client_;
  SeriesSink& sink_;
  const std::string prefix_;
  const bool wants_compactions_;
  const uint64_t page_samples_;
  HttpCall::Share list_share_;
};

}  // namespace

void ReadSeries(const PrometheusQuery& query, HttpCall& call, LocalClient& client,
                SeriesSink& sink) {
  SeriesReader(query, call, client, sink).Run();
}

}  // namespace norn::net
