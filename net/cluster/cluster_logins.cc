#include "net/cluster/cluster_logins.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/cluster/view/forming.h"
#include "engine/config/cluster_secrets.h"
#include "engine/persist/file_source.h"
#include "net/cluster/bus_proxy.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

constexpr uint64_t kSecretFileBytesMax = 16384;
// Strangers cannot fill the log: it gets so many different refusals in that time.
constexpr size_t kRefusalLinesMax = 16;
constexpr Duration kRefusalLinesPeriod = Duration::Seconds(60);

}  // namespace

absl::Status ClusterLogins::Apply(const config::Options& options) {
  absl::StatusOr<std::string> file = std::string();
  if (!options.cluster_secret_file.empty()) {
    file = persist::ReadWhole(state_.env.disk(), options.cluster_secret_file, kSecretFileBytesMax);
  }
  if (!file.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("cluster-secret-file: {}", MessageOf(file.status())));
  }
  absl::StatusOr<std::vector<std::string>> secrets = config::ClusterSecrets(options, *file);
  if (!secrets.ok()) return secrets.status();
  keys_.secrets = *std::move(secrets);
  changed_ = true;
  refuses_others_ = options.cluster_secret_required;
  keys_.cluster = options.cluster_name;
  keys_.required = has_secret() && options.cluster_secret_required;
  if (NORN_PLANTED("bus-takes-strangers")) keys_.required = false;
  if (!refuses_others_ && (has_secret() || passwords_.CanGuard())) {
    state_.log.Warning(
        "cluster-secret-required is no: this node still accepts nodes without the {}.",
        has_secret() ? "secret" : "password");
  }
  return absl::OkStatus();
}

NodeKeys ClusterLogins::Keys() const {
  NodeKeys keys = keys_;
  if (member_ != nullptr) keys.id = member_->view().self().id.str();
  return keys;
}

bool ClusterLogins::IsBusOpen() const {
  const config::Options& options = state_.options();
  if (options.tls_cluster || has_secret()) return false;
  return passwords_.CanGuard() ? !refuses_others_ : !options.protected_mode;
}

// With cluster-old-bus the node stands for Valkey, which knows no login.
BusPasswords::Duty ClusterLogins::DutyOfPasswords() const {
  if (keys_.required || member_->options().old_bus) return BusPasswords::Duty::kNone;
  return refuses_others_ && !has_secret() ? BusPasswords::Duty::kRequired
                                          : BusPasswords::Duty::kOptional;
}

// The member raises the version of its routes with each change of its options, members and slots.
std::optional<BusSettings> ClusterLogins::TakeSettings(const BusProxy& bus) {
  const uint64_t version = member_->routes_version();
  changed_ |= std::exchange(routes_version_, version) != version;
  is_due_ |= std::exchange(users_, state_.users.get()) != state_.users.get();
  if (std::exchange(is_due_, false) || changed_) {
    const auto proven = [&](const PasswordRules& rules) {
      return bus.ProvenNodes({.keys = keys_, .passwords = rules});
    };
    changed_ |= passwords_.Update(DutyOfPasswords(), has_secret(), member_->view(), proven);
  }
  if (!std::exchange(changed_, false)) return std::nullopt;
  return BusSettings{.keys = Keys(),
                     .passwords = passwords_.rules(),
                     .standing = Standing(),
                     .members = member_->view().nodes().size(),
                     .node_timeout = member_->options().topology.node_timeout,
                     .shows_life = !member_->options().old_bus};
}

cluster::Standing ClusterLogins::Standing() const {
  return cluster::StandingOf(member_->view(), has_keys_);
}

void ClusterLogins::NoteRefused(std::string_view address, std::string_view why) {
  ++refused_;
  last_refusal_ = fmt::format("{}: {}", HostOfAddress(address), why);
  const Instant now = state_.env.clock().Now();
  if (now - logged_since_ >= kRefusalLinesPeriod) {
    logged_.clear();
    logged_since_ = now;
  }
  if (logged_.size() < kRefusalLinesMax && logged_.insert(last_refusal_).second) {
    state_.log.Warning("No link between this node and {}.", last_refusal_);
  }
}

std::string ClusterLogins::Info(size_t links_to_renew) const {
  const PasswordRules& passwords = passwords_.rules();
  const bool has_password = !passwords.current.empty() || passwords.is_required;
  if (!has_secret() && !has_password && refused_ == 0) return "";
  std::string info =
      fmt::format("cluster_secret:{}\r\ncluster_links_to_renew:{}\r\ncluster_links_refused:{}\r\n",
                  keys_.required ? "required"
                  : has_secret() ? "optional"
                                 : "none",
                  links_to_renew, refused_);
  if (has_password) {
    const bool has_exceptions = !passwords.unproven.empty();
    info += fmt::format("cluster_password:{}\r\n", !passwords.is_required ? "optional"
                                                   : has_exceptions       ? "partial"
                                                                          : "required");
  }
  if (refused_ > 0) info += fmt::format("cluster_last_refusal:{}\r\n", last_refusal_);
  return info;
}

}  // namespace norn::net
