#pragma once
// Reads the text of a script for one answer: can it name any key but those that it declares? Most scripts cannot, and they then need
// no more than the tokens of these keys (script_run.h).
//
// The proof covers what scripts usually look like, and says no to everything else:
//
//   - commands are called as redis.call('NAME', ...) or redis.pcall, by these names and with a literal command;
//   - where the command has a key, the script has KEYS[...], a local variable that is KEYS[...] and nothing else, or unpack(KEYS);
//   - nothing gets at `redis` or KEYS in another way: not by an alias, the global table, an environment or loaded code.
//
// In a library the first parameter of the functions that it registers stands for KEYS, where all of them call it the same and nothing
// else is called so.
//
// Pure; runs anywhere.

#include <string_view>

namespace norn {

bool NamesDeclaredKeysOnly(std::string_view script);
// The same of all functions of a library, by its code.
bool LibraryNamesDeclaredKeysOnly(std::string_view code);

}  // namespace norn
