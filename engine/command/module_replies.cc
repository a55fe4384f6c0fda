#include "engine/command/module_replies.h"

#include <algorithm>
#include <string_view>

namespace norn {
namespace {

// valkey-py, valkey-go, iovalkey, GlideJS, GlidePy ...
bool IsOfValkey(std::string_view library) {
  const auto has = [library](std::string_view lower) {
    const auto equal = [](char a, char b) { return (a | 0x20) == b; };
    return std::search(library.begin(), library.end(), lower.begin(), lower.end(), equal) !=
           library.end();
  };
  return has("valkey") || has("glide");
}

}  // namespace

ClientLibrary LibraryOf(std::string_view name) {
  if (name.empty()) return ClientLibrary::kUnnamed;
  if (IsOfValkey(name)) return ClientLibrary::kValkey;
  // A library that builds on it adds its own name in parentheses.
  return name.substr(0, name.find('(')) == "node-redis" ? ClientLibrary::kNodeRedis
                                                        : ClientLibrary::kRedis;
}

bool WantsValkeyModule(const CommandContext& c) {
  if (c.options.module_replies == config::ModuleReplies::kAuto) {
    return c.session.library == ClientLibrary::kValkey;
  }
  return c.options.module_replies == config::ModuleReplies::kValkey;
}

bool WantsRedisModule(const CommandContext& c) {
  switch (c.options.module_replies) {
    case config::ModuleReplies::kRedis:
      return true;
    case config::ModuleReplies::kValkey:
      return false;
    case config::ModuleReplies::kAuto:
      break;
  }
  if (c.session.library == ClientLibrary::kUnnamed) return c.reply.resp() == Resp::k3;
  return c.session.library != ClientLibrary::kValkey;
}

}  // namespace norn
