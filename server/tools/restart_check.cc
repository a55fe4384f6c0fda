#include "server/tools/restart_check.h"

#include <fmt/format.h>

#include <string>

#include "engine/acl/users.h"
#include "engine/base/check.h"
#include "engine/base/one_line.h"
#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/config/path.h"
#include "engine/families/acl/configured_users.h"
#include "net/compare/restart_changes.h"
#include "server/tools/tool_dialer.h"
#include "server/tools/tool_node.h"

namespace norn::server {
namespace {

// Returns the roles and users of a start, as ACL LIST would print them.
absl::StatusOr<std::string> ConfiguredAclText(const config::Config& config,
                                              const config::FileAccess& files) {
  const config::Options& options = config.options;
  const std::string path = config::PathFrom(options.dir, options.aclfile);
  const bool has_file = !options.aclfile.empty();
  absl::StatusOr<std::string> text = has_file ? files.read_file(path) : std::string();
  if (text.ok()) text = PlainText(*text);
  if (!text.ok()) return text;
  const absl::StatusOr<acl::Roles> roles =
      has_file ? acl::ParseRoles(*text, path, RulebookOf(options)) : ConfiguredRoles(config);
  if (!roles.ok()) return roles.status();
  const absl::StatusOr<acl::Users> users =
      has_file ? acl::ParseUsers(*text, path, options.requirepass, RulebookOf(options, &*roles),
                                 options.requirepass_previous)
               : ConfiguredUsers(config);
  if (!users.ok()) return users.status();
  return acl::RolesText(*roles) + acl::UsersText(*users);
}

absl::StatusOr<net::compare::RunningNode> AskNode(env::Env& env, config::Config config,
                                                  const ToolLogin& login) {
  // The server resolves these paths after it has entered `dir`.
  config::Options& options = config.options;
  for (std::string* const path :
       {&options.tls_cert_file, &options.tls_key_file, &options.tls_client_cert_file,
        &options.tls_client_key_file, &options.tls_alt_cert_file, &options.tls_alt_key_file,
        &options.tls_dh_params_file, &options.tls_ca_cert_file, &options.tls_ca_cert_dir}) {
    if (!path->empty()) *path = config::PathFrom(options.dir, *path);
  }
  ToolDialer tool_dialer(env, config, login);
  tool_dialer.IgnoreEndpointTls();
  if (absl::Status status = tool_dialer.Prepare(); !status.ok()) return status;
  const net::Dialer dialer = tool_dialer.ForLinks();
  absl::StatusOr<net::ServerLink> link =
      net::ServerLink::Open(env, dialer, login.servers.front().address);
  if (!link.ok()) return link.status();
  return net::compare::ReadRunningNode(*link);
}

}  // namespace

int RunRestartCheck(env::Env& env, const config::LoadReport& loaded,
                    const config::FileAccess& files, const ToolLogin& login) {
  CHECK(loaded.errors.empty());
  CHECK(login.servers.size() == 1);
  const std::string& address = login.servers.front().address;
  const absl::StatusOr<std::string> acl_text = ConfiguredAclText(loaded.config, files);
  const absl::StatusOr<net::compare::RunningNode> node =
      acl_text.ok() ? AskNode(env, loaded.config, login) : acl_text.status();
  if (!node.ok()) {
    PrintLine(OnOneLine(fmt::format("not compared: {}", MessageOf(node.status()))));
    return 2;
  }
  const auto dir = loaded.lines.find("dir");
  const net::compare::Findings findings = FindRestartChanges(
      *node,
      {.options = loaded.config.options,
       .has_absolute_dir = dir != loaded.lines.end() && dir->second.words.back().starts_with('/'),
       .acl_text = *acl_text});
  const std::vector<std::string>& refusals = node->facts.refusals;
  const size_t count = findings.differences.size();
  if (count > 0) {
    PrintLine(
        fmt::format("{}: a restart would make {} change{}", address, count, count == 1 ? "" : "s"));
  } else if (refusals.empty()) {
    PrintLine(address + ": a restart would change no option and no user");
  }
  for (const std::string& line : findings.differences) PrintLine(OnOneLine("  " + line));
  for (const std::string& line : findings.notes) PrintLine(OnOneLine("  note: " + line));
  for (const std::string& why : refusals)
    PrintLine(OnOneLine(fmt::format("not compared: {} refuses {}", address, why)));
  return refusals.empty() ? 0 : 2;
}

}  // namespace norn::server
