#include "engine/elastic/codec.h"

#include "engine/base/varint_codec.h"

namespace norn::elastic {
namespace {

constexpr uint64_t kPeerFormat = 1;
// A set takes 2 KiB, however few bytes name it.
constexpr uint64_t kGiftsMax = 1024;
constexpr double kAmountMax = 1e19;

template <typename Enum>
Enum ReadChoice(VarintDecoder& in, Enum last) {
  return static_cast<Enum>(in.Uint(static_cast<uint64_t>(last)));
}

bool ReadFlag(VarintDecoder& in) { return in.Uint(1) == 1; }

double ReadAmount(VarintDecoder& in) {
  const double amount = in.Double();
  if (amount >= 0 && amount <= kAmountMax) return amount;
  in.Fail();
  return 0;
}

// A limit counts bytes or threads, and 0 means none. The planner divides by it: a tiny one would make the quotient infinite.
double ReadLimit(VarintDecoder& in) {
  const double limit = ReadAmount(in);
  if (limit > 0 && limit < 1) in.Fail();
  return limit;
}

// Slots ascend, so each is written as its distance from `next`, the lowest that may follow.
void WriteSlot(SlotId slot, uint32_t next, VarintEncoder& out) { out.Uint(slot.value - next); }

SlotId ReadSlot(VarintDecoder& in, uint32_t next) {
  const uint64_t slot = next + in.Uint(kSlotCount);
  if (slot < kSlotCount) return {static_cast<uint16_t>(slot)};
  in.Fail();
  return {kSlotCount - 1};
}

void WriteRanges(const std::vector<SlotRange>& ranges, VarintEncoder& out) {
  out.Uint(ranges.size());
  uint32_t next = 0;
  for (const SlotRange& range : ranges) {
    WriteSlot(range.first, next, out);
    WriteSlot(range.last, range.first.value, out);
    next = range.last.value + 1u;
  }
}

std::vector<SlotRange> ReadRanges(VarintDecoder& in) {
  std::vector<SlotRange> ranges;
  uint32_t next = 0;
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    const SlotId first = ReadSlot(in, next);
    ranges.push_back({first, ReadSlot(in, first.value)});
    next = ranges.back().last.value + 1u;
  }
  return ranges;
}

void WriteWeights(const std::vector<SlotWeight>& weights, VarintEncoder& out) {
  out.Uint(weights.size());
  uint32_t next = 0;
  for (const SlotWeight& weight : weights) {
    WriteSlot(weight.slot, next, out);
    out.Uint(weight.bytes);
    out.Uint(weight.cost);
    next = weight.slot.value + 1u;
  }
}

std::vector<SlotWeight> ReadWeights(VarintDecoder& in) {
  std::vector<SlotWeight> weights;
  uint32_t next = 0;
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    weights.push_back({.slot = ReadSlot(in, next), .bytes = in.Uint(), .cost = in.Uint()});
    next = weights.back().slot.value + 1u;
  }
  return weights;
}

constexpr bool Report::*kReportFlags[] = {
    &Report::enabled,    &Report::has_keys,     &Report::manual, &Report::in_step,
    &Report::may_lead,   &Report::failing_over, &Report::moving, &Report::restarted,
    &Report::lacks_data, &Report::load_known};
constexpr std::string Report::*kReportTexts[] = {&Report::zone, &Report::primary,
                                                 &Report::retired_at, &Report::setback};
constexpr std::vector<std::string> Report::*kReportLists[] = {
    &Report::targets, &Report::largest_keys, &Report::busiest_keys};

void WriteReport(const Report& report, VarintEncoder& out) {
  for (const auto flag : kReportFlags) out.Uint(report.*flag);
  for (const auto text : kReportTexts) out.Text(report.*text);
  for (const auto list : kReportLists) out.Texts(report.*list);
  out.Uint(report.ticket);
  WriteRanges(report.slots, out);
  out.Uint(static_cast<uint64_t>(report.duty));
  out.Uint(report.offset);
  out.Uint(report.open_slot.has_value());
  if (report.open_slot) WriteSlot(*report.open_slot, 0, out);
  out.Uint(report.slots_leaving);
  out.Uint(report.slots_copied);
  for (const Use& use : {report.used, report.limit}) {
    out.Double(use.bytes);
    out.Double(use.load);
  }
  out.Double(report.rise_bytes_per_s);
  out.Uint(report.weights.has_value());
  if (report.weights) WriteWeights(*report.weights, out);
}

Report ReadReport(VarintDecoder& in) {
  Report report;
  for (const auto flag : kReportFlags) report.*flag = ReadFlag(in);
  for (const auto text : kReportTexts) report.*text = in.Text();
  for (const auto list : kReportLists) report.*list = in.Texts();
  report.ticket = in.Uint();
  report.slots = ReadRanges(in);
  report.duty = ReadChoice(in, Duty::kFixed);
  report.offset = in.Uint();
  if (ReadFlag(in)) report.open_slot = ReadSlot(in, 0);
  report.slots_leaving = static_cast<uint32_t>(in.Uint(kSlotCount));
  report.slots_copied = static_cast<uint32_t>(in.Uint(kSlotCount));
  report.used = {.bytes = ReadAmount(in), .load = ReadAmount(in)};
  report.limit = {.bytes = ReadLimit(in), .load = ReadLimit(in)};
  report.rise_bytes_per_s = ReadAmount(in);
  if (ReadFlag(in)) report.weights = ReadWeights(in);
  return report;
}

// Earlier releases refuse a longer report, but ignore the text of its response. So later fields travel in that text, behind this byte.
constexpr char kLaterFieldsTag = '\0';

std::string TextWithLaterFields(const std::string& text, const Report& report) {
  if (report.host.empty() && report.write_refusal.empty() && !text.starts_with(kLaterFieldsTag)) {
    return text;
  }
  VarintEncoder out;
  for (const std::string* field : {&text, &report.host, &report.write_refusal}) out.Text(*field);
  return kLaterFieldsTag + out.Take();
}

// Ignores what follows the fields that it knows. Returns false if they are malformed.
bool TakeLaterFields(std::string* text, Report* report) {
  if (!text->starts_with(kLaterFieldsTag)) return true;
  const std::string bytes = text->substr(1);
  VarintDecoder in(bytes);
  for (std::string* field : {text, &report->host, &report->write_refusal}) *field = in.Text();
  return in.ok();
}

void WriteStep(const Step& step, VarintEncoder& out) {
  out.Uint(static_cast<uint64_t>(step.kind));
  out.Text(step.node);
  out.Text(step.primary);
  out.Uint(step.offset);
  out.Text(step.version);
  out.Uint(step.gifts.size());
  for (const Gift& gift : step.gifts) {
    out.Text(gift.target);
    WriteRanges(gift.slots.Ranges(), out);
  }
}

Step ReadStep(VarintDecoder& in) {
  Step step;
  step.kind = ReadChoice(in, Step::Kind::kFree);
  step.node = in.Text();
  step.primary = in.Text();
  step.offset = in.Uint();
  step.version = in.Text();
  for (size_t left = in.Uint(kGiftsMax); left > 0 && in.ok(); --left) {
    Gift& gift = step.gifts.emplace_back();
    gift.target = in.Text();
    for (const SlotRange& range : ReadRanges(in)) gift.slots.SetRange(range);
  }
  return step;
}

}  // namespace

std::string Encode(const Request& request) {
  VarintEncoder out;
  out.Uint(kPeerFormat);
  out.Uint(static_cast<uint64_t>(request.kind));
  out.Uint(request.weigh);
  out.Uint(request.ticket);
  WriteStep(request.step, out);
  out.Text(request.name);
  WriteRanges(request.slots, out);
  out.Uint(request.epoch);
  return out.Take();
}

std::string Encode(const Response& response) {
  VarintEncoder out;
  out.Uint(kPeerFormat);
  out.Uint(static_cast<uint64_t>(response.verdict));
  out.Text(response.report ? TextWithLaterFields(response.text, *response.report) : response.text);
  out.Uint(response.report.has_value());
  if (response.report) WriteReport(*response.report, out);
  return out.Take();
}

std::optional<Request> DecodeRequest(std::string_view bytes) {
  VarintDecoder in(bytes);
  if (in.Uint() != kPeerFormat) return std::nullopt;
  Request request;
  request.kind = ReadChoice(in, Request::Kind::kRelease);
  request.weigh = ReadFlag(in);
  request.ticket = in.Uint();
  request.step = ReadStep(in);
  request.name = in.Text();
  request.slots = ReadRanges(in);
  request.epoch = in.Uint();
  if (!in.ok() || !in.done()) return std::nullopt;
  return request;
}

std::optional<Response> DecodeResponse(std::string_view bytes) {
  VarintDecoder in(bytes);
  if (in.Uint() != kPeerFormat) return std::nullopt;
  Response response;
  response.verdict = ReadChoice(in, Response::Verdict::kStranger);
  response.text = in.Text();
  if (ReadFlag(in)) response.report = ReadReport(in);
  if (!in.ok() || !in.done()) return std::nullopt;
  if (response.report && !TakeLaterFields(&response.text, &*response.report)) return std::nullopt;
  return response;
}

}  // namespace norn::elastic
