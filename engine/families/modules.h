#pragma once
// Families that other servers load as modules are named as such, so that clients which ask find what they know. Nothing is loaded.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/family.h"
#include "engine/session/reply.h"

namespace norn {

// One of each module; a module may have several families.
std::vector<const Family*> ModuleFamilies();

// The array of MODULE LIST and HELLO.
void ReplyModules(ReplyWriter& reply);

// The module that brings the command elsewhere, as COMMAND LIST FILTERBY MODULE asks; empty: none.
std::string_view ModuleOf(const CommandSpec& spec);

// What INFO has of modules' values, for its words: `everything`, `modules`, a module or one of its sections.
std::string ModuleFigures(const SumsByType& sums, std::span<const std::string_view> words);

}  // namespace norn
