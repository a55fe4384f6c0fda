// A client changes a user's password, an option, a library and the scripts at any endpoint, one change after the other.
//
// Once a change is acknowledged, no endpoint shows an earlier value or accepts an earlier password. Only a node that ran throughout may
// lag for a moment during a fault. A refused change never shows. After all has healed, all nodes have the same values.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/reference/reply_comparison.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kSharedChangePause = Duration::Millis(120);
// A node that is cut off notices that after cluster-node-timeout, which a step may raise to 2 s.
constexpr Duration kSharedLagMax = Duration::Seconds(3);
// Versions begin above the option's default, and 0 stands for the default or a deletion.
constexpr uint64_t kFirstSharedVersion = 1000;
constexpr std::string_view kLibraryVersionMark = "-- version ";

enum class SharedItem : uint8_t { kUser, kOption, kLibrary };
constexpr auto kSharedItemNames = std::to_array<std::string_view>({"user", "option", "library"});

Words CommandThatSets(SharedItem item, uint64_t version) {
  if (item == SharedItem::kOption) return Args("CONFIG SET acllog-max-len {}", version);
  if (item == SharedItem::kUser) {
    return version == 0
               ? Args("ACL DELUSER {}", kSharedUserName)
               : Args("ACL SETUSER {} reset on >password{} +ping", kSharedUserName, version);
  }
  if (version == 0) return Args("FUNCTION DELETE versioned");
  return {"FUNCTION", "LOAD", "REPLACE",
          fmt::format("#!lua name=versioned\nredis.register_function('versioned', function() "
                      "return 1 end)\n{}{}",
                      kLibraryVersionMark, version)};
}

class SharedConfigChecker {
 public:
  SharedConfigChecker(Stage& stage, const Door& door)
      : stage_(stage), site_(stage.site), door_(door) {
    for (std::vector<Change>& changes : changes_) changes.push_back({});
  }

  void Run() {
    for (; !stage_.calm; site_.Sleep(kSharedChangePause)) {
      const uint64_t kind = site_.prng().Below(6);
      if (kind == 5) site_.prng().OneIn(3) ? FlushScripts() : LoadScript();
      const SharedItem item = kind < 3 ? SharedItem::kUser : static_cast<SharedItem>(kind % 2 + 1);
      if (kind < 5) ChangeItem(item);
      CheckEndpoint(item);
      CheckEndpoint(static_cast<SharedItem>(site_.prng().Below(changes_.size())));
    }
    if (!AwaitHealing(stage_)) return;
    site_.Await(CheckId::kCopiesEqual, kRecoveredWithin, [this] { return Disagreement(); });
    site_.Await(CheckId::kRepliesTrue, kRecoveredWithin, [this] { return RevokedLogin(); });
  }

 private:
  // One that was not refused.
  struct Change {
    uint64_t version = 0;
    bool answered = true;  // else its node may begin it at any later time
    Instant replaced_at = Instant::Never();
    std::vector<uint32_t> running_lives = {};  // then, by node; UINT32_MAX: it was down
  };

  std::vector<Change>& ChangesOf(SharedItem item) { return changes_[static_cast<size_t>(item)]; }

  // A node that is reset or replaced drops its copy, and recovery by an operator may overrule a majority.
  bool MayLoseChanges() const {
    return stage_.allowances.ForAnyShard(cost::kRuin | cost::kVote | cost::kMending, Instant{0}) ||
           (stage_.fleet != nullptr && stage_.allowances.ForAnyShard(cost::kCopy, Instant{0}));
  }

  void ChangeItem(SharedItem item) {
    std::vector<Change>& changes = ChangesOf(item);
    const bool deletes =
        item != SharedItem::kOption && changes.back().version != 0 && site_.prng().OneIn(4);
    const uint64_t version = deletes ? 0 : next_version_++;
    const Commands command = {CommandThatSets(item, version)};
    const Answer answer = PortClient(site_, door_, kPatientTimeout).Ask(command);
    stage_.Tell(fmt::format("node{} to version {} of the shared {}: {}", answer.node, version,
                            kSharedItemNames[static_cast<size_t>(item)], answer.text()));
    // A replica gets a library by replication, where a fleet's slow link may queue it behind megabytes.
    const bool lags = item == SharedItem::kLibrary &&
                      site_.scenario().fleet.link_bytes_per_second > 0 &&
                      answer.error().ends_with("its libraries lag behind");
    if (!lags) JudgeUndisturbed(stage_, command, answer);
    const bool refused = !answer.error().empty() && ErrorCode(answer.error()) != "UNCOMMITTED";
    if (!answer.sent || refused) return;
    for (Change& earlier : changes) {
      if (!answer.ok() || !earlier.answered || earlier.replaced_at != Instant::Never()) continue;
      earlier.replaced_at = site_.Now();
      for (size_t node = 0; node < site_.nodes(); ++node) {
        const ServerHost& host = site_.host(node);
        earlier.running_lives.push_back(host.serving() ? host.deaths() : UINT32_MAX);
      }
    }
    changes.push_back({version, answer.answered()});
    if (item != SharedItem::kUser || !answer.ok()) return;
    if (!deletes) return LogIn(version);
    if (answer.text() == "1") revoked_.splice(revoked_.end(), logged_in_);
  }

  void LogIn(uint64_t version) {
    PortClient client(site_, door_.With({Args("AUTH {} password{}", kSharedUserName, version)}),
                      kPatientTimeout);
    if (client.Ask({{"PING"}}).ok()) logged_in_.push_back(std::move(client));
  }

  void LoadScript() {
    const Commands command = {{"SCRIPT", "LOAD", fmt::format("return {}", next_version_++)}};
    const Answer answer = PortClient(site_, door_, kPatientTimeout).Ask(command);
    JudgeUndisturbed(stage_, command, answer);
    if (answer.ok() && !may_flush_later_) scripts_.push_back(answer.text());
  }

  void FlushScripts() {
    const Commands command = {{"SCRIPT", "FLUSH"}};
    const Answer answer = PortClient(site_, door_, kPatientTimeout).Ask(command);
    JudgeUndisturbed(stage_, command, answer);
    if (!answer.sent) return;
    if (answer.ok())
      flushed_scripts_.insert(flushed_scripts_.end(), scripts_.begin(), scripts_.end());
    scripts_.clear();
    may_flush_later_ |= !answer.answered();
  }

  // Returns the version that a new connection finds; nullopt: it is not served.
  std::optional<uint64_t> VersionAt(const Door& door, SharedItem item) {
    PortClient client(site_, door, kPatientTimeout);
    if (item == SharedItem::kUser) return AcceptedPassword(client);
    const Answer answer = client.Ask({item == SharedItem::kOption
                                          ? Args("CONFIG GET acllog-max-len")
                                          : Args("FUNCTION LIST LIBRARYNAME versioned WITHCODE")});
    if (!answer.ok()) return std::nullopt;
    const std::string text = FlatText(answer.replies[0]);
    const uint64_t version = ParseUint64(text.substr(text.rfind(' ') + 1)).value_or(0);
    return version >= kFirstSharedVersion ? version : 0;
  }

  std::optional<uint64_t> AcceptedPassword(PortClient& client) {
    Commands logins = {Args("AUTH {} password0", kSharedUserName)};
    for (uint64_t version = kFirstSharedVersion; version < next_version_; ++version) {
      logins.push_back(Args("AUTH {} password{}", kSharedUserName, version));
    }
    const Answer answer = client.Ask(logins);
    for (size_t i = 0; i < answer.replies.size(); ++i) {
      if (!answer.replies[i].IsError()) return i == 0 ? 1 : kFirstSharedVersion + i - 1;
      if (ErrorCode(answer.replies[i].text) != "WRONGPASS") return std::nullopt;
    }
    // A change that arrives between two logins can make all fail.
    const bool at_rest = stage_.only_planned || stage_.ended;
    return answer.answered() && at_rest ? std::optional<uint64_t>(0) : std::nullopt;
  }

  void CheckEndpoint(SharedItem item) {
    const size_t node = door_.nodes[site_.prng().Below(door_.nodes.size())];
    const Instant asked = site_.Now();
    const uint32_t life = site_.host(node).deaths();
    const std::optional<uint64_t> version = VersionAt(door_.At(node), item);
    // A library is read at a primary, which need not have caught up. A lease or a timeout is only as good as the clocks.
    const bool is_promised =
        stage_.only_planned ||
        (item != SharedItem::kLibrary && !stage_.allowances.ForAnyShard(cost::kPromise, asked));
    if (!version || !is_promised || MayLoseChanges()) return;
    const bool may_show = std::ranges::any_of(ChangesOf(item), [&](const Change& change) {
      if (change.version != version) return false;
      return change.replaced_at == Instant::Never() ||
             (!stage_.only_planned && change.running_lives[node] == life &&
              asked - change.replaced_at < kSharedLagMax);
    });
    site_.Judge(CheckId::kRepliesTrue, may_show ? "" : Outdated(node, item, *version));
  }

  std::string Outdated(size_t node, SharedItem item, uint64_t version) {
    return fmt::format("outdated: node{} has version {} of the shared {}; the last change made {}",
                       node, version, kSharedItemNames[static_cast<size_t>(item)],
                       ChangesOf(item).back().version);
  }

  std::string Disagreement() {
    for (size_t index = 0; index < changes_.size(); ++index) {
      if (std::string wrong = Disagreement(static_cast<SharedItem>(index)); !wrong.empty()) {
        return wrong;
      }
    }
    if (MayLoseChanges()) return "";
    for (const size_t node : site_.PresentNodes()) {
      if (!AllScriptsAre(node, scripts_, true))
        return fmt::format("scripts: node{} lacks one that was loaded at an endpoint", node);
      if (!AllScriptsAre(node, flushed_scripts_, false))
        return fmt::format("scripts: node{} has one that was flushed at an endpoint", node);
    }
    return "";
  }

  // Tells whether SCRIPT EXISTS replies `exists` for each of the hashes.
  bool AllScriptsAre(size_t node, const std::vector<std::string>& hashes, bool exists) {
    if (hashes.empty()) return true;
    Words command = {"SCRIPT", "EXISTS"};
    command.insert(command.end(), hashes.begin(), hashes.end());
    const Answer answer = Caller(site_, kOrderTimeout).Ask(node, Commands{command});
    return answer.ok() && !FlatText(answer.replies[0]).contains(exists ? '0' : '1');
  }

  std::string Disagreement(SharedItem item) {
    const std::string_view name = kSharedItemNames[static_cast<size_t>(item)];
    std::optional<uint64_t> first;
    for (const size_t node : site_.PresentNodes()) {
      const std::optional<uint64_t> version = VersionAt(NormalDoor(site_).At(node), item);
      if (!version) return fmt::format("shared: node{} does not show the {}", node, name);
      const bool is_latest = std::ranges::any_of(ChangesOf(item), [&](const Change& change) {
        return change.version == version && change.replaced_at == Instant::Never();
      });
      if (MayLoseChanges()) continue;
      if (!is_latest) return Outdated(node, item, *version);
      if (version != first.value_or(*version)) {
        return fmt::format("shared: node{} has version {} of the {}, and another node {}", node,
                           *version, name, *first);
      }
      first = version;
    }
    return "";
  }

  std::string RevokedLogin() {
    for (; !revoked_.empty() && !MayLoseChanges(); revoked_.pop_front()) {
      PortClient& client = revoked_.front();
      const Answer answer = client.Ask({{"PING"}});
      if (!answer.answered()) continue;
      return fmt::format("logins: node{} keeps a client of a deleted user", answer.node);
    }
    return "";
  }

  Stage& stage_;
  Site& site_;
  const Door door_;
  std::array<std::vector<Change>, kSharedItemNames.size()> changes_;  // by item
  uint64_t next_version_ = kFirstSharedVersion;
  std::vector<std::string> scripts_;          // the hashes of those that were acknowledged
  std::vector<std::string> flushed_scripts_;  // those that an acknowledged flush has deleted
  bool may_flush_later_ = false;              // a flush had no reply
  std::list<PortClient> logged_in_;           // as the user
  std::list<PortClient> revoked_;             // the user was deleted after their login
};

}  // namespace

void WatchSharedConfig(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (!door.nodes.empty()) SharedConfigChecker(stage, door).Run();
}

std::string SharedConfigDiffers(Stage& stage) {
  Site& site = stage.site;
  Caller caller(site, kOrderTimeout);
  std::optional<std::string> first_version;
  for (const size_t node : site.PresentNodes()) {
    if (site.host(node).release() != kThisRelease) return "";
    const Answer own = caller.Ask(node, {Args("INFO cluster replication"), Args("FUNCTION LIST")});
    if (!own.ok()) return fmt::format("shared: node{} does not answer", node);
    const std::string& info = own.replies[0].text;
    // A node without an endpoint shows no version until it has a record.
    const std::string version =
        std::max<std::string>(InfoField(info, "cluster_shared_version"), "0");
    if (version != first_version.value_or(version)) {
      return fmt::format("shared: node{} has version {}, and another node {}", node, version,
                         *first_version);
    }
    first_version = version;
    const std::optional<size_t> primary = NodeAtAddress(site, InfoField(info, "master_host"));
    if (!primary) continue;
    const Answer theirs = caller.Ask(*primary, "FUNCTION LIST");
    if (theirs.ok() &&
        ComparableText(theirs.replies[0], true) == ComparableText(own.replies[1], true)) {
      continue;
    }
    return fmt::format("functions: node{} has other libraries than node{}", node, *primary);
  }
  return "";
}

}  // namespace norn::scenarios::workloads
