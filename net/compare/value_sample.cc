#include "net/compare/value_sample.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/prng.h"
#include "engine/base/words.h"
#include "engine/compression/value_codec.h"
#include "engine/keyspace/entry.h"
#include "net/compare/server_facts.h"

namespace norn::net::compare {
namespace {

// Keys come from RANDOMKEY, since a part of a SCAN covers only the first slots of a cluster node. Every database is sampled at one rate.
class ValueSampler {
 public:
  ValueSampler(env::Env& env, const Dialer& dialer, size_t bytes_min)
      : env_(env), dialer_(dialer), sample_{.bytes_min = bytes_min} {}

  absl::StatusOr<ValueSample> Run(std::span<const std::string> addresses) {
    for (const std::string& address : addresses) {
      if (absl::Status status = AddServer(address); !status.ok()) return status;
    }
    for (const Database& db : databases_) {
      if (absl::Status status = FindCandidates(db); !status.ok()) return status;
    }
    ChooseCandidates();
    for (const Database& db : databases_) {
      if (absl::Status status = FetchValues(db); !status.ok()) return status;
    }
    Shuffle(sample_.values);
    return std::move(sample_);
  }

 private:
  using Commands = std::vector<ServerLink::Command>;

  static constexpr double kDrawsMax = 20'000;
  static constexpr double kDrawsPerKeyMax = 3;  // finds 95% of the keys
  static constexpr size_t kFetchedBytesMax = size_t{32} << 20;
  static constexpr size_t kPipelineDepth = 64;

  struct Database {
    std::string address;
    std::string number;
    uint64_t keys = 0;
  };
  struct Candidate {
    const Database* db = nullptr;
    std::string key;
    size_t length = 0;
  };

  // The reply for a key that has moved or changed its type meanwhile is null.
  static absl::StatusOr<std::vector<Reply>> AskInBatches(ServerLink& link,
                                                         std::span<const ServerLink::Command> all) {
    std::vector<Reply> replies;
    while (replies.size() < all.size()) {
      const auto batch =
          all.subspan(replies.size(), std::min(kPipelineDepth, all.size() - replies.size()));
      for (Reply& reply : link.AskAll(Commands(batch.begin(), batch.end()))) {
        const ServerLink::Command& command = all[replies.size()];
        if (IsUnknownCommand(reply)) reply = link.Ask(command);  // tries its new name
        if (!link.status().ok()) return link.status();
        if (reply.IsError()) {
          // The rest of an error may name the key.
          const std::string code = IsUnknownCommand(reply)
                                       ? "unknown command"
                                       : reply.text.substr(0, reply.text.find(' '));
          if (code != "MOVED" && code != "ASK" && code != "WRONGTYPE")
            return Refusal(link, command[0], code);
          reply = Reply();
        }
        replies.push_back(std::move(reply));
      }
    }
    return replies;
  }

  static absl::Status Refusal(const ServerLink& link, std::string_view command,
                              std::string_view code) {
    return absl::FailedPreconditionError(fmt::format(
        "{} refuses {} to the user {}: {}. The sample needs INFO, SELECT, RANDOMKEY, TYPE, STRLEN "
        "and GETRANGE, on all keys",
        link.address(), command, QuoteWord(link.user()), QuoteWord(code.substr(0, 40))));
  }

  absl::Status AddServer(const std::string& address) {
    absl::StatusOr<ServerLink> link = ServerLink::Open(env_, dialer_, address);
    if (!link.ok()) return link.status();
    const auto info = AskInBatches(*link, Commands(1, {"INFO"}));
    if (!info.ok()) return info.status();
    ServerFacts facts;
    facts.info = ParseInfoFields(info->front().text);
    ++sample_.servers;
    sample_.data_bytes += DataMemory(facts) + InfoNumber(facts, "compression_saved_bytes");
    constexpr std::string_view kKeys = "keys=";  // "db0:keys=3,expires=1,..."
    for (const auto& [name, counts] : facts.info) {
      if (!name.starts_with("db") || !counts.starts_with(kKeys)) continue;
      const uint64_t keys =
          ParseUint64(counts.substr(kKeys.size(), counts.find(',') - kKeys.size())).value_or(0);
      if (keys == 0 || keys > UINT64_MAX - sample_.keys) continue;
      databases_.push_back({address, name.substr(2), keys});
      sample_.keys += keys;
    }
    return absl::OkStatus();
  }

  absl::StatusOr<ServerLink> Connect(const Database& db) {
    absl::StatusOr<ServerLink> link = ServerLink::Open(env_, dialer_, db.address);
    if (!link.ok()) return link;
    if (link->Ask({"CLIENT", "NO-TOUCH", "ON"}).IsError()) sample_.has_touched = true;
    if (db.number == "0") return link;
    const auto selected = AskInBatches(*link, Commands(1, {"SELECT", db.number}));
    if (!selected.ok()) return selected.status();
    return link;
  }

  absl::Status FindCandidates(const Database& db) {
    const double rate = std::min(kDrawsPerKeyMax, kDrawsMax / static_cast<double>(sample_.keys));
    const auto draws = static_cast<size_t>(rate * static_cast<double>(db.keys));
    if (draws == 0) return absl::OkStatus();
    absl::StatusOr<ServerLink> link = Connect(db);
    if (!link.ok()) return link.status();
    const auto keys = AskInBatches(*link, Commands(draws, {"RANDOMKEY"}));
    if (!keys.ok()) return keys.status();
    std::set<std::string_view> seen;
    Commands ask_types;
    for (const Reply& key : *keys) {
      if (!key.IsNull() && seen.insert(key.text).second) ask_types.push_back({"TYPE", key.text});
    }
    const auto types = AskInBatches(*link, ask_types);
    if (!types.ok()) return types.status();
    sample_.sampled_keys += types->size();
    Commands ask_lengths;
    for (size_t i = 0; i < types->size(); ++i) {
      if ((*types)[i].text == "string") ask_lengths.push_back({"STRLEN", ask_types[i][1]});
    }
    const auto lengths = AskInBatches(*link, ask_lengths);
    if (!lengths.ok()) return lengths.status();
    for (size_t i = 0; i < lengths->size(); ++i) {
      const size_t length = ParseUint64((*lengths)[i].text).value_or(0);
      if (length < sample_.bytes_min || length > compression::kPlainBytesMax) continue;
      ++sample_.eligible_keys;
      sample_.eligible_bytes += StringMemoryBytes(length);
      candidates_.push_back({&db, std::string(ask_lengths[i][1]), length});
    }
    return absl::OkStatus();
  }

  void ChooseCandidates() {
    Shuffle(candidates_);
    size_t count = 0;
    for (size_t bytes = 0; count < candidates_.size(); ++count) {
      bytes += candidates_[count].length;
      if (bytes > kFetchedBytesMax) break;
    }
    candidates_.resize(count);
  }

  // GETRANGE bounds the reply for a value that has grown meanwhile.
  absl::Status FetchValues(const Database& db) {
    std::set<std::string> ends;  // which the commands point to
    Commands reads;
    for (const Candidate& candidate : candidates_) {
      if (candidate.db != &db) continue;
      const std::string& end = *ends.insert(std::to_string(candidate.length - 1)).first;
      reads.push_back({"GETRANGE", candidate.key, "0", end});
    }
    if (reads.empty()) return absl::OkStatus();
    absl::StatusOr<ServerLink> link = Connect(db);
    if (!link.ok()) return link.status();
    auto values = AskInBatches(*link, reads);
    if (!values.ok()) return values.status();
    for (Reply& value : *values) {
      if (value.text.size() >= sample_.bytes_min) sample_.values.push_back(std::move(value.text));
    }
    return absl::OkStatus();
  }

  template <typename Item>
  void Shuffle(std::vector<Item>& items) {
    for (size_t left = items.size(); left > 1; --left)
      std::swap(items[left - 1], items[prng_.Below(left)]);
  }

  env::Env& env_;
  const Dialer& dialer_;
  Prng prng_{1};
  std::vector<Database> databases_;
  std::vector<Candidate> candidates_;
  ValueSample sample_;
};

}  // namespace

absl::StatusOr<ValueSample> SampleValues(env::Env& env, const Dialer& dialer,
                                         std::span<const std::string> addresses, size_t bytes_min) {
  CHECK(bytes_min > 0);
  return ValueSampler(env, dialer, bytes_min).Run(addresses);
}

}  // namespace norn::net::compare
