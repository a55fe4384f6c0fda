#include "server/tools/tool_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/suggestion.h"
#include "engine/base/words.h"
#include "engine/config/table.h"

namespace norn::server {
namespace {

using Args = std::vector<std::string>;

std::string_view FlagName(std::string_view arg) { return arg.substr(0, arg.find_first_of("= ")); }

std::optional<ToolFlag> FindFlag(const Tool& tool, std::string_view name) {
  for (const ToolFlag& flag : FlagsOf(tool)) {
    if (flag.name == name) return flag;
  }
  return std::nullopt;
}

bool IsServerOption(std::string_view flag) {
  return flag.starts_with("--") && config::FindOption(flag.substr(2)) != nullptr;
}

// Returns true if the next argument is a value, even if it looks like a flag. Only --save may lack its value.
bool TakesValue(std::string_view arg) {
  if (IsServerOption(arg)) return arg.substr(2) != "save";
  return std::ranges::any_of(Tools(), [arg](const Tool& tool) {
    const std::optional<ToolFlag> flag = FindFlag(tool, arg);
    return flag && !flag->value.empty();
  });
}

// Returns the indexes of all arguments except the values that TakesValue announces.
std::vector<size_t> NonValues(const Args& args) {
  std::vector<size_t> indexes;
  for (size_t i = 0; i < args.size(); i += TakesValue(args[i]) ? 2 : 1) indexes.push_back(i);
  return indexes;
}

// Returns the closest of `flags` and the server's options, if `flag` looks like a mistyped one; otherwise "".
std::string ClosestFlag(std::string_view flag, const std::vector<std::string_view>& flags) {
  std::vector<std::string_view> names = {"help"};
  for (const std::string_view one : flags) {
    if (one.starts_with("--")) names.push_back(one.substr(2));
  }
  for (const config::Row& row : config::OptionTable()) names.push_back(row.name);
  const std::string_view name = flag.substr(flag.starts_with("--") ? 2 : 1);
  const bool lacks_dash = !flag.starts_with("--") && std::ranges::count(names, name) > 0;
  const std::string_view closest = lacks_dash ? name : ClosestName(name, names);
  return closest.empty() ? "" : fmt::format("--{}", closest);
}

absl::Status UnknownFlag(std::string_view flag, std::string_view meant) {
  return absl::InvalidArgumentError(
      fmt::format("unknown flag {} (did you mean '{}'?)", flag, meant));
}

// Later errors would repeat such an argument as the name of a file or an archive.
absl::Status RefuseUrlWithLogin(std::string_view arg) {
  const size_t scheme_end = arg.find("://");
  if (scheme_end == std::string_view::npos || arg.starts_with("--") ||
      arg.find('@', scheme_end) == std::string_view::npos) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "a URL with a login is allowed only as the address after --status, --backup, --restore, "
      "--compare or --check FILE");
}

// The word after -a would become a value of the option before it, and errors would repeat it.
absl::Status MisplacedPasswordFlag() {
  return absl::InvalidArgumentError(
      "-a is a login for --status, --backup, --restore, --compare and --check FILE ADDRESS only. A "
      "server's password is "
      "set with requirepass");
}

// The loader of the configuration reports a server's other mistakes.
absl::Status CheckServerArgs(const Args& args) {
  std::vector<std::string_view> tools;
  for (const Tool& tool : Tools()) tools.push_back(tool.name);
  for (const size_t i : NonValues(args)) {
    const std::string_view flag = FlagName(args[i]);
    if (!flag.starts_with("--") || IsServerOption(flag)) continue;
    const std::string meant = ClosestFlag(flag, tools);
    if (FindTool(meant) != nullptr) return UnknownFlag(flag, meant);
  }
  for (const size_t i : NonValues(args)) {
    if (FlagName(args[i]) == "-a") return MisplacedPasswordFlag();
  }
  return args.empty() ? absl::OkStatus() : RefuseUrlWithLogin(args.front());
}

absl::Status CheckToolArg(const Tool& tool, std::string_view arg) {
  if (absl::Status status = RefuseUrlWithLogin(arg); !status.ok()) return status;
  const std::string_view flag = FlagName(arg);
  if (!flag.starts_with('-') || flag == tool.name || IsServerOption(flag)) {
    return absl::OkStatus();
  }
  if (flag == "-a") return MisplacedPasswordFlag();
  if (flag == "--password" && tool.addresses_max > 0) {
    return absl::InvalidArgumentError("unknown flag --password (did you mean '--pass' or '-a'?)");
  }
  std::vector<std::string_view> flags;
  for (const ToolFlag& own : FlagsOf(tool)) flags.push_back(own.name);
  if (const std::string meant = ClosestFlag(flag, flags); !meant.empty()) {
    return UnknownFlag(flag, meant);
  }
  if (flag.starts_with("-a") && tool.addresses_max > 0) {
    return absl::InvalidArgumentError("-a needs a space before the password");
  }
  const auto has_flag = [flag](const Tool& other) { return FindFlag(other, flag).has_value(); };
  if (std::ranges::any_of(Tools(), has_flag))
    return absl::InvalidArgumentError(fmt::format("{} is no flag of {}", flag, tool.name));
  return absl::OkStatus();
}

void SetLoginFlags(ToolCall* call) {
  for (const auto& [name, value] : call->flags) {
    if (name == "-a" || name == "--pass") call->login.password = value;
  }
  call->login.user = call->Value("--user");
  call->login.tls = call->Has("--tls");
  call->login.ca_file = call->Value("--cacert");
  call->login.cert_file = call->Value("--cert");
  call->login.key_file = call->Value("--key");
}

// Returns true for `--tls yes`, which is written like the server's TLS options.
bool IsTlsWithValue(const Args& args, size_t i) {
  if (args[i] != "--tls" || i + 1 == args.size()) return false;
  const std::string next = Lower(args[i + 1]);
  return next == "yes" || next == "no" || next == "true" || next == "false";
}

// Takes each "FLAG", "FLAG VALUE" and "FLAG=VALUE" of the tool, wherever it stands.
absl::Status TakeFlags(const Tool& tool, Args* args, ToolCall* call) {
  Args rest;
  for (const size_t i : NonValues(*args)) {
    const std::string& arg = (*args)[i];
    const std::string_view name = FlagName(arg);
    const bool has_next = TakesValue(arg) && i + 1 < args->size();
    const std::string value =
        has_next ? (*args)[i + 1] : arg.substr(std::min(name.size() + 1, arg.size()));
    const std::optional<ToolFlag> flag = FindFlag(tool, name);
    if (!flag) {
      rest.push_back(arg);
      if (has_next) rest.push_back(value);
      continue;
    }
    const bool needs_value = !flag->value.empty();
    if (needs_value != (has_next || name != arg || IsTlsWithValue(*args, i))) {
      return absl::InvalidArgumentError(
          fmt::format("{} {}", name, needs_value ? "needs a value" : "takes no value"));
    }
    call->flags.emplace_back(flag->name, value);
  }
  *args = std::move(rest);
  SetLoginFlags(call);
  return absl::OkStatus();
}

bool BeginsWithArgument(const Args& args) {
  return !args.empty() && !args.front().empty() && !args.front().starts_with("--");
}

absl::Status TakeAddresses(const Tool& tool, Args* args, ToolLogin* login) {
  while (std::ssize(login->servers) < tool.addresses_max && BeginsWithArgument(*args) &&
         args->front().find(':') != std::string::npos) {
    absl::StatusOr<ServerUrl> url = ParseServerUrl(args->front());
    if (!url.ok()) return url.status();
    if (url->names_database && (tool.name == "--backup" || tool.name == "--restore")) {
      return absl::InvalidArgumentError(fmt::format(
          "{} works on all databases: remove the database number from the URL", tool.name));
    }
    login->servers.push_back(*std::move(url));
    args->erase(args->begin());
  }
  return absl::OkStatus();
}

void TakePlaces(const Tool& tool, Args* args, Args* places) {
  while (BeginsWithArgument(*args) &&
         (std::ssize(*places) < tool.places ||
          (!tool.more_places.empty() && args->front().ends_with(tool.more_places)))) {
    places->push_back(std::move(args->front()));
    args->erase(args->begin());
  }
}

// Moves the tool's name and the arguments after it before the others, so that `norn.conf --check` is `--check norn.conf`.
void MoveToolToFront(const Tool& tool, Args* args) {
  for (const size_t i : NonValues(*args)) {
    if ((*args)[i] != tool.name) continue;
    const auto name = args->begin() + static_cast<ptrdiff_t>(i);
    const bool has_arguments = name + 1 != args->end() && !name[1].starts_with("--");
    const auto end =
        has_arguments ? std::find_if(name + 1, args->end(),
                                     [](const std::string& arg) { return arg.starts_with("--"); })
                      : name + 1;
    std::rotate(args->begin(), name, end);
    return;
  }
}

// Tells whether the argument has the form of a server's address. A file's name hardly has it.
bool IsServerAddress(const std::string& arg) {
  const size_t colon = arg.rfind(':');
  if (colon == std::string::npos || arg.starts_with('-')) return false;
  return arg.starts_with("unix:") || arg.contains("://") || ParseUint64(arg.substr(colon + 1));
}

// If an address follows the tool's first argument, swaps the two, so that the address leads as for other tools. Returns whether it did.
bool MoveAddressBeforePlace(Args* args) {
  for (const size_t i : NonValues(*args)) {
    if ((*args)[i].starts_with('-') && (*args)[i] != "-") continue;
    if (i + 1 == args->size() || !IsServerAddress((*args)[i + 1])) return false;
    std::swap((*args)[i], (*args)[i + 1]);
    return true;
  }
  return false;
}

absl::Status TakeToolArgs(Tool tool, Args* args, ToolCall* call) {
  if (tool.may_add_address && MoveAddressBeforePlace(args)) tool.addresses_max = 1;
  if (absl::Status status = TakeFlags(tool, args, call); !status.ok()) return status;
  MoveToolToFront(tool, args);
  if (tool.run != nullptr) args->erase(args->begin());
  absl::Status status = TakeAddresses(tool, args, &call->login);
  for (const size_t i : NonValues(*args)) status.Update(CheckToolArg(tool, (*args)[i]));
  TakePlaces(tool, args, &call->places);
  const bool lacks_address = tool.addresses_max > 0 && call->login.servers.empty();
  if (status.ok() && (lacks_address || std::ssize(call->places) < tool.places)) {
    return absl::InvalidArgumentError(
        fmt::format("usage: norn-server {} {}", tool.name, tool.arguments));
  }
  return status;
}

}  // namespace

ToolCommand TakeToolCommand(Args* args) {
  ToolCommand command;
  for (const size_t i : NonValues(*args)) {
    const std::string& arg = (*args)[i];
    if (command.tool == nullptr) command.tool = FindTool(arg);
    // valkey-cli takes -h HOST, so only a final -h asks for help.
    command.wants_help |= arg == "--help" || (arg == "-h" && i + 1 == args->size());
  }
  if (command.tool == nullptr) return {.error = CheckServerArgs(*args)};
  if (!command.wants_help) command.error = TakeToolArgs(*command.tool, args, &command.call);
  return command;
}

}  // namespace norn::server
