#include "engine/families/modules.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/words.h"

namespace norn {

std::vector<const Family*> ModuleFamilies() {
  std::vector<const Family*> modules;
  for (const Family* family : Families()) {
    const auto is_of_it = [&](const Family* other) { return other->module == family->module; };
    if (family->module.empty() || std::any_of(modules.begin(), modules.end(), is_of_it)) continue;
    modules.push_back(family);
  }
  return modules;
}

void ReplyModules(ReplyWriter& reply) {
  const std::vector<const Family*> modules = ModuleFamilies();
  reply.Array(modules.size());
  for (const Family* family : modules) {
    reply.Map(4);
    reply.Bulk("name");
    reply.Bulk(family->module);
    reply.Bulk("ver");
    reply.Integer(family->module_version);
    reply.Bulk("path");
    reply.Bulk("");
    reply.Bulk("args");
    reply.Array(0);
  }
}

std::string_view ModuleOf(const CommandSpec& spec) {
  const std::string_view name = spec.full_name.substr(0, spec.full_name.find('|'));
  for (const Family* family : Families()) {
    if (family->module.empty()) continue;
    for (const CommandSpec& row : family->commands) {
      if (row.name == name) return family->module;
    }
  }
  return {};
}

std::string ModuleFigures(const SumsByType& sums, std::span<const std::string_view> words) {
  if (words.empty()) return {};
  const auto wants = [words](std::string_view name) {
    return std::any_of(words.begin(), words.end(),
                       [name](std::string_view word) { return WordIs(word, name); });
  };
  const bool wants_all = wants("everything") || wants("modules");
  std::string text;
  for (const Family* family : Families()) {
    const auto names_module = [family](std::string_view word) {
      return WordIs(word.substr(0, family->module.size()), family->module);
    };
    if (!wants_all && std::ranges::none_of(words, names_module)) continue;
    std::string_view section;
    for (const InfoField& field : family->info) {
      const std::string title = std::string(family->module).append("_").append(field.section);
      if (!wants_all && !wants(family->module) && !wants(title)) continue;
      if (field.section != section) {
        text += fmt::format("{}# {}\r\n", text.empty() ? "" : "\r\n", title);
      }
      section = field.section;
      const uint64_t sum = field.sum == nullptr ? 0 : sums.Of(*family->types[0]).*field.sum;
      text += fmt::format("{}_{}:{}\r\n", family->module, field.name, sum);
    }
  }
  return text;
}

}  // namespace norn
