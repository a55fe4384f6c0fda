#include "net/services/prometheus/remote_write.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "net/services/prometheus/prometheus_messages.h"

namespace norn::net {
namespace {

constexpr Knob kWriteBatchBytes("remote-batch-bytes", 1 << 20);
constexpr size_t kPutSamplesMax = 1024;
constexpr size_t kParsedBytesAtOnce = 128 * 1024;
constexpr int kForwardRoundsMax = 4;
// Retention counts back from the newest sample, so one from a wrong clock would erase its series. Prometheus' receiver has this limit too.
constexpr int64_t kRemoteAheadMaxMs = 10 * 60 * 1000;

// Returns about how much memory a TS._PUT takes: as strings, in the pipe, and in the connection's buffer. The key repeats the labels.
uint64_t PutBytesOf(std::span<const Label> labels, size_t samples) {
  constexpr uint64_t kArgBytes = 64;
  uint64_t text_bytes = samples * sizeof(timeseries::Sample);
  for (const Label& label : labels) text_bytes += 2 * (label.name.size() + label.value.size());
  return 3 * text_bytes + (4 + 2 * labels.size()) * kArgBytes;
}

// Returns the parameter in milliseconds, or "" if there is none.
std::string RetentionOf(const HttpRequest& request) {
  const std::string given = request.Parameter("retention");
  if (given.empty()) return "";
  const std::optional<int64_t> retention_ms = ParsePrometheusDuration(given);
  if (!retention_ms)
    throw HttpError{400, "retention takes milliseconds, or a duration such as 30d"};
  return std::to_string(*retention_ms);
}

class RemoteWriter {
 public:
  RemoteWriter(HttpCall& call, LocalClient& client, WriteForwarder* forwarder)
      : call_(call),
        client_(client),
        forwarder_(forwarder),
        prefix_(call.request().Parameter("prefix")),
        retention_(RetentionOf(call.request())),
        latest_ms_(call.state().env.clock().Wall().unix_ms() + kRemoteAheadMaxMs),
        batch_bytes_max_(std::min<uint64_t>(kWriteBatchBytes.value(), call.BytesMax() / 8)),
        batch_share_(call) {}

  void Store(std::string_view message) {
    const SeriesCounts most = Validate(message);
    // Sorting needs the same amount of memory again.
    const HttpCall::Share share(
        call_, 2 * most.labels * sizeof(Label) + most.samples * sizeof(timeseries::Sample));
    PrometheusSeries series;
    series.labels.reserve(most.labels);
    series.samples.reserve(most.samples);
    ForEachWrittenSeries(message, [&](std::string_view bytes) {
      const bool parsed = ParseSeries(bytes, &series);
      CHECK(parsed);
      Add(series);
      Pace(bytes.size());
      return true;
    });
    Flush();
    if (failure_) throw HttpError(*failure_);
  }

 private:
  // Commands that were redirected to the same endpoint.
  struct Redirected {
    cluster::Redirect to;
    std::vector<PeerCommand> commands;
  };

  void Pace(size_t bytes) {
    unpaused_bytes_ += bytes;
    if (unpaused_bytes_ < kParsedBytesAtOnce) return;
    unpaused_bytes_ = 0;
    call_.MaybeYield();
  }

  // Returns the maximum numbers of labels and samples in one series.
  SeriesCounts Validate(std::string_view message) {
    SeriesCounts most;
    const bool ok = ForEachWrittenSeries(message, [&](std::string_view bytes) {
      const std::optional<SeriesCounts> counts = CountSeries(bytes);
      if (!counts) return false;
      most = {std::max(most.labels, counts->labels), std::max(most.samples, counts->samples)};
      Pace(bytes.size());
      return true;
    });
    if (!ok) throw HttpError{400, "the body is no WriteRequest"};
    return most;
  }

  void Add(PrometheusSeries& series) {
    if (const std::string_view fault = FaultOfLabels(series.labels); !fault.empty()) {
      return NoteFailure(400, fault);
    }
    if (series.has_histograms) NoteFailure(400, "native histograms are not stored");
    const auto is_ahead = [this](const auto& sample) { return sample.time_ms > latest_ms_; };
    if (std::erase_if(series.samples, is_ahead) > 0 && !failure_) {
      NoteFailure(400, "samples are more than 10 minutes ahead of this node's clock: " +
                           SeriesNameOf(series.labels));
    }
    for (std::span<const timeseries::Sample> rest = series.samples; !rest.empty();) {
      const auto samples = rest.first(std::min(rest.size(), kPutSamplesMax));
      rest = rest.subspan(samples.size());
      batch_share_.Grow(3 * prefix_.size() + 3 * retention_.size() +
                        PutBytesOf(series.labels, samples.size()));
      PeerCommand& command = batch_.emplace_back();
      command.reserve(4 + 2 * series.labels.size());
      command.emplace_back("TS._PUT");
      command.push_back(prefix_ + SeriesNameOf(series.labels));
      command.push_back(retention_);
      command.emplace_back(timeseries::BytesOfSamples(samples));
      for (const Label& label : series.labels) {
        command.emplace_back(label.name);
        command.emplace_back(label.value);
      }
      if (batch_share_.bytes() >= batch_bytes_max_) Flush();
    }
  }

  void Flush() {
    call_.Check();
    NoteAnswers(client_.Pipeline(batch_), batch_, /*forwarded=*/false);
    batch_.clear();
    for (int round = 0; round < kForwardRoundsMax; ++round) {
      for (auto& [endpoint, batch] : std::exchange(redirected_, {})) Forward(batch);
      if (NORN_PLANTED("forwarded-once")) redirected_.clear();
    }
    if (!std::exchange(redirected_, {}).empty()) {
      NoteFailure(503, "the nodes disagree about the owner of a slot");
    }
    batch_share_.Resize(0);
  }

  // Keeps the highest status, so that a request is retried if any part of it could succeed then.
  void NoteFailure(int status, std::string_view reason) {
    if (!failure_ || status > failure_->status) failure_ = {status, std::string(reason)};
  }

  // Moves the commands that were redirected to redirected_.
  void NoteAnswers(std::span<const LocalClient::Answer> answers, std::span<PeerCommand> commands,
                   bool forwarded) {
    for (size_t i = 0; i < answers.size(); ++i) {
      const Reply& reply = answers[i].reply;
      if (const std::optional<cluster::Redirect>& redirect = answers[i].redirect) {
        Redirected& batch = redirected_[redirect->endpoint];
        batch.to = *redirect;
        if (redirect->kind == cluster::Redirect::Kind::kAsk) batch.commands.push_back({"ASKING"});
        batch.commands.push_back(std::move(commands[i]));
      } else if (reply.IsError()) {
        const int status = StatusOfError(reply.text);
        NoteFailure(forwarded && status != 400 ? 503 : status, reply.text);
      } else if (reply.type == ReplyType::kInteger && commands[i].size() > 1) {
        const uint64_t samples = commands[i][3].size() / sizeof(timeseries::Sample);
        const uint64_t too_old = std::min(samples, ParseUint64(reply.text).value_or(0));
        call_.state().stats.http.written_samples += samples - too_old;
        if (too_old > 0)
          NoteFailure(400, "samples are older than the retention of " + commands[i][1]);
      }
    }
  }

  void Forward(Redirected& batch) {
    CHECK(forwarder_ != nullptr);  // only a cluster redirects
    if (failed_endpoints_.contains(batch.to.endpoint)) return;
    const auto answers = forwarder_->Forward(call_, batch.to, client_.db(), batch.commands);
    if (answers.ok()) return NoteAnswers(*answers, batch.commands, /*forwarded=*/true);
    failed_endpoints_.insert(batch.to.endpoint);
    NoteFailure(503, fmt::format("{} {}", batch.to.endpoint, MessageOf(answers.status())));
  }

  HttpCall& call_;
  LocalClient& client_;
  WriteForwarder* const forwarder_;
  const std::string prefix_;
  const std::string retention_;
  const int64_t latest_ms_;
  const uint64_t batch_bytes_max_;
  HttpCall::Share batch_share_;
  std::vector<PeerCommand> batch_;
  std::map<std::string, Redirected> redirected_;  // by endpoint
  std::set<std::string> failed_endpoints_;        // the request is retried anyway
  std::optional<HttpError> failure_;
  size_t unpaused_bytes_ = 0;
};

}  // namespace

void StoreWriteRequest(std::string_view message, HttpCall& call, LocalClient& client,
                       WriteForwarder* forwarder) {
  RemoteWriter(call, client, forwarder).Store(message);
}

}  // namespace norn::net
