#include "net/services/prometheus/remote_read.h"

#include <snappy.h>

#include <algorithm>
#include <array>
#include <deque>
#include <string>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/varint_codec.h"
#include "engine/families/timeseries/frame.h"
#include "net/services/prometheus/series_reader.h"
#include "net/services/prometheus/xor_chunks.h"

namespace norn::net {
namespace {

using SampleSpan = std::span<const timeseries::Sample>;

constexpr size_t kResponsePieceBytes = 64 * 1024;
// The buffers between a piece and the connection.
constexpr uint64_t kResponseBufferBytes = 4 * kResponsePieceBytes;
// Prometheus takes frames of up to 50 MB. Some versions take each frame for a series of its own, so a series is cut only if it must be.
constexpr uint64_t kStreamFrameBytesMax = 8 << 20;
// The client has to hold a response of SAMPLES whole.
constexpr uint64_t kWholeSamplesMax = 20'000'000;

SampleSpan CutSamples(SampleSpan& rest, size_t count_max) {
  const SampleSpan first = rest.first(std::min(rest.size(), count_max));
  rest = rest.subspan(first.size());
  return first;
}

class StreamedResponse final : public SeriesSink {
 public:
  StreamedResponse(HttpCall& call, Turn& turn)
      : call_(call),
        turn_(turn),
        share_(call),
        frame_bytes_max_(std::min(kStreamFrameBytesMax, call.BytesMax() / 16)) {}

  void EndQuery() { ++query_index_; }

  void BeginSeries(std::span<const Label> labels) override {
    series_ = EncodeLabels(labels);
    label_bytes_ = series_.size();
  }

  void AddSamples(SampleSpan samples) override {
    while (!samples.empty()) {
      AppendXorChunk(CutSamples(samples, kXorChunkSamplesMax), &series_);
      share_.Resize(std::max<uint64_t>(share_.bytes(), series_.capacity()));
      if (series_.size() - label_bytes_ >= frame_bytes_max_) SendFrame();
    }
  }

  void EndSeries() override {
    if (series_.size() > label_bytes_) SendFrame();
  }

 private:
  // Prometheus reads only the first series of a frame.
  void SendFrame() {
    Send(FrameHeadOf(series_, query_index_));
    for (size_t at = 0; at < series_.size(); at += kResponsePieceBytes) {
      Send(std::string_view(series_).substr(at, kResponsePieceBytes));
    }
    series_.resize(label_bytes_);
  }

  void Send(std::string_view bytes) {
    if (call_.Send(bytes)) return;
    turn_.Release();
    call_.AwaitSent();
    turn_.Take();
  }

  HttpCall& call_;
  Turn& turn_;
  HttpCall::Share share_;
  const uint64_t frame_bytes_max_;
  uint64_t query_index_ = 0;
  std::string series_;  // a ChunkedSeries
  size_t label_bytes_ = 0;
};

// Sends a text of known length in snappy's block format. A block is its length and then elements, whose copies refer back only. So
// the elements of pieces that were compressed alone make one block.
class SnappySender {
 public:
  SnappySender(HttpCall& call, uint64_t bytes) : call_(call), bytes_left_(bytes) {
    VarintEncoder length;
    length.Uint(bytes);
    SendRaw(length.Take());
  }

  void Add(std::string_view bytes) {
    plain_ += bytes;
    if (plain_.size() >= kResponsePieceBytes) Flush();
  }

  void Add(SampleSpan samples) {
    AppendSamples(samples, &plain_);
    if (plain_.size() >= kResponsePieceBytes) Flush();
  }

  void End() {
    Flush();
    CHECK(bytes_left_ == 0);
  }

 private:
  void Flush() {
    CHECK(plain_.size() <= bytes_left_);
    bytes_left_ -= plain_.size();
    snappy::Compress(plain_.data(), plain_.size(), &block_);
    plain_.clear();
    size_t length_bytes = 1;
    while ((block_[length_bytes - 1] & 0x80) != 0) ++length_bytes;
    SendRaw(std::string_view(block_).substr(length_bytes));
    call_.MaybeYield();
  }

  void SendRaw(std::string_view bytes) {
    if (!call_.Send(bytes)) call_.AwaitSent();
  }

  HttpCall& call_;
  uint64_t bytes_left_;
  std::string plain_;
  std::string block_;
};

class WholeResponse final : public SeriesSink {
 public:
  explicit WholeResponse(HttpCall& call) : call_(call), share_(call) {}

  void BeginQuery() { results_.emplace_back(); }

  void BeginSeries(std::span<const Label> labels) override {
    std::string encoded = EncodeLabels(labels);
    share_.Grow(sizeof(KeptSeries) + encoded.capacity());
    const size_t bytes = encoded.size();
    series_.push_back({std::move(encoded), bytes});
  }

  void AddSamples(SampleSpan samples) override {
    samples_ += samples.size();
    if (samples_ > kWholeSamplesMax) throw HttpError{400, "more than 20000000 samples match"};
    series_.back().bytes += EncodedBytesOf(samples);
    frames_.clear();
    while (!samples.empty()) {
      const SampleSpan some = CutSamples(samples, timeseries::kFrameSamplesMax);
      frames_.append(scratch_.data(),
                     timeseries::EncodeFrame(some, /*compress=*/true, scratch_.data()));
    }
    frames_.append(timeseries::kFramePaddingBytes, '\0');
    share_.Grow(2 * sizeof(std::string) + frames_.size());
    series_.back().runs.push_back(frames_);
  }

  void EndSeries() override {
    ++results_.back().series;
    results_.back().bytes += FieldBytes(series_.back().bytes);
  }

  void Send() {
    uint64_t bytes = 0;
    for (const Result& result : results_) bytes += FieldBytes(result.bytes);
    if (bytes > INT32_MAX) throw HttpError{400, "the response would have more than 2 GiB"};
    SnappySender out(call_, bytes);
    for (const Result& result : results_) {
      out.Add(ProtoFieldHead(1, result.bytes));
      for (size_t i = 0; i < result.series; ++i) {
        SendSeries(series_.front(), out);
        series_.pop_front();
      }
    }
    out.End();
  }

 private:
  struct KeptSeries {
    std::string labels;
    uint64_t bytes;                      // as a TimeSeries
    std::vector<std::string> runs = {};  // each has frames, and their padding
  };
  struct Result {
    size_t series = 0;
    uint64_t bytes = 0;  // as a QueryResult
  };

  static uint64_t FieldBytes(uint64_t bytes) { return ProtoFieldHead(1, bytes).size() + bytes; }

  static void SendSeries(const KeptSeries& series, SnappySender& out) {
    out.Add(ProtoFieldHead(1, series.bytes));
    out.Add(series.labels);
    std::array<timeseries::Sample, timeseries::kFrameSamplesMax> samples;
    for (const std::string& run : series.runs) {
      for (size_t at = 0; at + timeseries::kFramePaddingBytes < run.size();
           at += timeseries::HeaderOfFrame(&run[at]).bytes) {
        out.Add(timeseries::DecodeFrame(&run[at], samples.data()));
      }
    }
  }

  HttpCall& call_;
  HttpCall::Share share_;
  std::vector<Result> results_;
  std::deque<KeptSeries> series_;
  uint64_t samples_ = 0;
  std::string frames_;
  std::array<char, timeseries::kFrameScratchBytes> scratch_ = {};
};

// Returns about what the matchers take as texts, commands and filters. A pattern that lists values becomes a string for each.
uint64_t MatcherBytesOf(std::string_view message) {
  const auto values = static_cast<uint64_t>(std::count(message.begin(), message.end(), '|'));
  return 8 * message.size() + values * 2 * sizeof(std::string);
}

}  // namespace

void AnswerReadRequest(std::string_view message, HttpCall& call, LocalClient& client, Turn& turn) {
  const HttpCall::Share share(call, MatcherBytesOf(message) + kResponseBufferBytes);
  const std::optional<PrometheusRead> read = ParseReadRequest(message);
  if (!read) throw HttpError{400, "the body is no ReadRequest"};
  call.BeginResult();
  client.YieldWhileWaiting(turn);
  if (read->streams) {
    call.BeginResponse(
        {.type = "application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse"});
    StreamedResponse response(call, turn);
    for (const PrometheusQuery& query : read->queries) {
      ReadSeries(query, call, client, response);
      response.EndQuery();
    }
    return;
  }
  WholeResponse response(call);
  for (const PrometheusQuery& query : read->queries) {
    response.BeginQuery();
    ReadSeries(query, call, client, response);
  }
  turn.Release();
  call.BeginResponse(
      {.type = "application/x-protobuf", .more_headers = "Content-Encoding: snappy\r\n"});
  response.Send();
}

}  // namespace norn::net
