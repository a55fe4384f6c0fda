#include "net/cluster/flight_recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/one_line.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"

namespace norn::net {
namespace {

constexpr std::string_view kEnding = ".rec";
constexpr Duration kWriteEvery = Duration::Seconds(1);
constexpr Duration kRetry = Duration::Seconds(5);
constexpr Duration kSettleMax = Duration::Seconds(1);
// What goes with the oldest file is so large a part of all; and a life that ends soon has a file of its own.
constexpr uint64_t kFiles = 16;
constexpr size_t kFilesMax = 200;

// nullopt: not a name of ours.
std::optional<uint64_t> NumberOf(std::string_view name) {
  if (!name.ends_with(kEnding)) return std::nullopt;
  name.remove_suffix(kEnding.size());
  while (name.size() > 1 && name.front() == '0') name.remove_prefix(1);
  return ParseUint64(name);
}

}  // namespace

FlightRecorder::FlightRecorder(Node& node)
    : node_(node), turn_(node.env().executor()), wrote_(node.env().executor()) {}

bool FlightRecorder::IsFileName(std::string_view name) { return NumberOf(name).has_value(); }

std::string FlightRecorder::PathOf(uint64_t number) {
  return fmt::format("{}/{:06}{}", kFolder, number, kEnding);
}

uint64_t FlightRecorder::FileBytesMax() const {
  return static_cast<uint64_t>(options().flight_recorder_size) / kFiles;
}

void FlightRecorder::Run(const cluster::RecordedMember& member, uint64_t boot) {
  while (!ended_) {
    if (!options().flight_recorder) {
      // What was noted while it was on still belongs into the file.
      if (file_ != nullptr && !log_.overflowed()) Append(log_.TakeFrame()).IgnoreError();
      TurnOff(State::kOff);
      turn_.Wait(Instant::Never());
      continue;
    }
    const absl::Status written = WriteSome(*member, boot);
    if (written.ok()) {
      state_ = State::kOn;
      wrote_.WakeAll();
      turn_.Wait(Now() + kWriteEvery);
      continue;
    }
    if (state_ != State::kFailed) {
      node_.state(0).log.Warning("The flight recorder is off, for it cannot write: {}",
                                 MessageOf(written));
    }
    TurnOff(State::kFailed);
    wrote_.WakeAll();
    turn_.Wait(Now() + kRetry);
  }
}

void FlightRecorder::TurnOff(State state) {
  state_ = state;
  log_.Stop();
  if (file_ != nullptr) old_.push_back({.number = number_, .bytes = end_});
  file_ = nullptr;
}

absl::Status FlightRecorder::WriteSome(const cluster::Member& member, uint64_t boot) {
  const uint64_t noted = log_.noted();
  const bool goes_on = file_ != nullptr && !log_.overflowed();
  // Nothing may be noted between these two, so that nothing parks.
  const std::string frame = goes_on ? log_.TakeFrame() : std::string();
  const bool full = !goes_on || end_ + frame.size() > FileBytesMax();
  const std::string head =
      full ? log_.BeginFile(member, {.boot = boot,
                                     .sources = node_.host().sources,
                                     .clocks = {Now(), node_.env().clock().Wall()}})
           : std::string();
  if (absl::Status appended = Append(frame); !appended.ok()) return appended;
  if (full) {
    if (absl::Status begun = BeginFile(head); !begun.ok()) return begun;
  }
  settled_ = goes_on ? noted : 0;
  return absl::OkStatus();
}

absl::Status FlightRecorder::Append(const std::string& bytes) {
  if (bytes.empty()) return absl::OkStatus();
  if (absl::Status written = file_->Write(end_, bytes); !written.ok()) return written;
  end_ += bytes.size();
  written_ += bytes.size();
  return absl::OkStatus();
}

absl::Status FlightRecorder::BeginFile(const std::string& head) {
  env::Disk& disk = node_.env().disk();
  // Each time: `dir` may have changed.
  if (absl::Status made = disk.MakeDir(kFolder); !made.ok()) return made;
  if (number_ == 0) {
    if (absl::Status found = FindOld(); !found.ok()) return found;
  }
  if (file_ != nullptr) old_.push_back({.number = number_, .bytes = end_});
  file_ = nullptr;
  DropOldest(static_cast<uint64_t>(options().flight_recorder_size) - FileBytesMax());
  const std::string path = PathOf(++number_);
  absl::StatusOr<std::unique_ptr<env::File>> file = disk.Open(path, env::OpenMode::kCreateOrTrim);
  if (!file.ok()) return file.status();
  file_ = *std::move(file);
  end_ = 0;
  return Append(head);
}

// Of earlier lives.
absl::Status FlightRecorder::FindOld() {
  env::Disk& disk = node_.env().disk();
  const absl::StatusOr<std::vector<std::string>> names = disk.List(kFolder);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    const std::optional<uint64_t> number = NumberOf(name);
    if (!number) continue;
    const auto file = disk.Open(fmt::format("{}/{}", kFolder, name), env::OpenMode::kRead);
    const absl::StatusOr<uint64_t> bytes = file.ok() ? (*file)->Size() : file.status();
    old_.push_back({.number = *number, .bytes = bytes.value_or(0)});
  }
  std::ranges::sort(old_, {}, &Old::number);
  number_ = old_.empty() ? 0 : old_.back().number;
  return absl::OkStatus();
}

void FlightRecorder::DropOldest(uint64_t bytes_max) {
  uint64_t bytes = 0;
  for (const Old& old : old_) bytes += old.bytes;
  while (!old_.empty() && (bytes > bytes_max || old_.size() >= kFilesMax)) {
    // One that cannot be removed is not worth more than a try.
    node_.env().disk().Remove(PathOf(old_.front().number)).IgnoreError();
    bytes -= old_.front().bytes;
    old_.pop_front();
  }
}

void FlightRecorder::Settle() {
  const uint64_t noted = log_.noted();
  while (NORN_PLANTED("N10") && state_ == State::kFailed) wrote_.Wait(Instant::Never());
  for (const Instant until = Now() + kSettleMax;
       state_ == State::kOn && settled_ < noted && Now() < until;) {
    turn_.WakeAll();
    wrote_.Wait(until);
  }
}

void FlightRecorder::Stop() {
  ended_ = true;
  turn_.WakeAll();
  wrote_.WakeAll();
}

std::string FlightRecorder::Info() const {
  constexpr std::string_view kStates[] = {"off", "on", "failed"};
  return fmt::format(
      "cluster_flight_recorder:{}\r\ncluster_flight_recorder_inputs:{}\r\n"
      "cluster_flight_recorder_bytes_written:{}\r\ncluster_flight_recorder_file:{}\r\n",
      kStates[static_cast<size_t>(state_)], log_.noted(), written_,
      file_ == nullptr ? "" : OnOneLine(PathOf(number_)));
}

}  // namespace norn::net
