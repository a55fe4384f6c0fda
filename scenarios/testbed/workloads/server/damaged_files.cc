// A bit of a snapshot or log flips while the node is down, and an operator runs what `norn-server --check` and `--repair` run; the power
// may fail during the repair. A check changes no file and calls no damaged data whole. After a repair the node starts, with every key that
// lay before the damage and before what the repair said it would lose.

#include <algorithm>
#include <optional>

#include "engine/base/check.h"
#include "engine/node/storage/file_check.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// No flipped bit makes one name into another.
std::string GuardedKey(int64_t number) { return fmt::format("key{0}-{0};", number); }

class DamagedFilesDrill {
 public:
  explicit DamagedFilesDrill(Site& site)
      : site_(site), link_(site, 0), has_log_(site.Option("appendonly", "no") == "yes") {}

  void Round() {
    Fill();
    const Contents before = ReadKeys(link_, keys_);
    Judge(site_.Terminate(0) ? "" : "the node refuses to stop");
    const Files whole = ReadFiles();
    const size_t file = DrawFile(whole);
    const std::string& path = whole[file].first;
    const uint64_t offset = site_.prng().Below(whole[file].second.size());
    const auto bit = static_cast<int>(site_.prng().Below(8));
    const auto flip = [&] { CHECK(site_.host(0).disk().FlipBit(path, offset, bit)); };
    site_.Outside(flip);
    damage_ = fmt::format("bit {} at offset {} of {}", bit, offset, path);
    told_.clear();

    std::vector<std::string> expected = keys_;
    if (Check() != FileCheck::Result::kWhole) {
      if (Repair() == FileCheck::Result::kWhole) {
        expected = KeysBefore(whole, file, std::min(offset, FirstOffsetLost(path)));
      } else {  // only a snapshot whose header is unreadable is beyond repair
        const bool in_header = offset < whole[file].second.find(';');
        Judge(in_header && path.ends_with(".rdb") ? "" : "the repair fails");
        site_.Outside(flip);
      }
    }
    site_.Start(0);
    Contents kept;
    for (const std::string& key : expected) kept[key] = before.at(key);
    Judge(Difference(kept, ReadKeys(link_, expected)));
  }

 private:
  using Files = std::vector<std::pair<std::string, std::string>>;  // path and bytes, in load order

  // Writes keys of several types, and leaves some of them in each file.
  void Fill() {
    keys_.clear();
    link_.Call("FLUSHALL");
    WriteKeys();
    AwaitFiles(link_, site_);
    link_.Call(has_log_ ? "BGREWRITEAOF" : "BGSAVE");
    AwaitFiles(link_, site_);
    for (int batch = 0; has_log_ && batch < 6; ++batch) WriteKeys();
  }

  void WriteKeys() {
    Commands commands;
    for (int64_t count = site_.prng().Between(3, 20); count > 0; --count) {
      keys_.push_back(GuardedKey(++written_));
      const auto command = site_.Pick<std::string_view>({"SET", "RPUSH", "SADD"});
      commands.push_back(Args("{} {} value{}", command, keys_.back(), written_));
    }
    link_.Pipeline(commands);
  }

  Files ReadFiles() const {
    const sim::SimDisk& disk = site_.host(0).disk();
    if (!has_log_) return {{"dump.rdb", disk.Contents("dump.rdb")}};
    Files files;
    const std::string manifest = disk.Contents("appendonlydir/appendonly.aof.manifest");
    for (size_t at = 0; at < manifest.size(); at = manifest.find('\n', at) + 1) {
      const Words fields = SplitArgs(
          manifest.substr(at, manifest.find('\n', at) - at));  // file NAME seq N type b|i|h
      if (fields.back() == "h") continue;
      const std::string path = "appendonlydir/" + fields[1];
      files.emplace_back(path, disk.Contents(path));
    }
    return files;
  }

  size_t DrawFile(const Files& files) {
    for (;;) {
      const size_t file = site_.prng().Below(files.size());
      if (!files[file].second.empty()) return file;
    }
  }

  FileCheck::Result Check() {
    const Files before = ReadFiles();
    const FileCheck::Result result = *RunTool(false, Duration::Seconds(10) + FaultDelayMax(site_));
    Judge(ReadFiles() == before ? "" : "the check changes a file");
    return result;
  }

  FileCheck::Result Repair() {
    if (site_.prng().OneIn(2)) RunTool(true, Duration::Micros(site_.prng().Between(1, 20'000)));
    return *RunTool(true, Duration::Seconds(10) + FaultDelayMax(site_));
  }

  // Returns nullopt if it had not ended.
  std::optional<FileCheck::Result> RunTool(bool repair, Duration within) {
    const auto [result, told] =
        site_.CheckFiles(0, has_log_ ? "appendonlydir" : "dump.rdb", repair, within);
    told_.insert(told_.end(), told.begin(), told.end());
    if (!result && within >= Duration::Seconds(1)) {
      site_.Abort(CheckId::kCopiesEqual, fmt::format("after {} the tool hangs", damage_));
    }
    return result;
  }

  // Returns where the tool said that the lost end of that file begins.
  uint64_t FirstOffsetLost(const std::string& path) const {
    constexpr std::string_view kMark = "from offset ";
    uint64_t first = UINT64_MAX;
    for (const std::string& line : told_) {
      const size_t at = line.rfind(kMark);
      if (at == std::string::npos || line.find(path) == std::string::npos) continue;
      first = std::min<uint64_t>(first, std::stoull(line.substr(at + kMark.size())));
    }
    return first;
  }

  // Returns the keys whose records end before that place.
  std::vector<std::string> KeysBefore(const Files& files, size_t file, uint64_t offset) const {
    constexpr size_t kRecordBytesMax = 50;  // from the name of a key on
    std::string text;
    for (size_t i = 0; i < file; ++i) text += files[i].second;
    text += files[file].second.substr(0, offset - std::min<uint64_t>(offset, kRecordBytesMax));
    std::vector<std::string> keys = keys_;
    std::erase_if(keys,
                  [&](const std::string& key) { return text.find(key) == std::string::npos; });
    return keys;
  }

  void Judge(std::string wrong) {
    if (!wrong.empty()) wrong = fmt::format("after {}, {}; the tool said:", damage_, wrong);
    for (size_t i = 0; !wrong.empty() && i < told_.size(); ++i) wrong += "\n  " + told_[i];
    site_.Judge(CheckId::kCopiesEqual, wrong);
  }

  Site& site_;
  Link link_;
  const bool has_log_;
  int64_t written_ = 0;
  std::vector<std::string> keys_;
  std::string damage_;
  std::vector<std::string> told_;  // by the tool, since the damage
};

}  // namespace

void DamagedFiles(Site& site) {
  DamagedFilesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
