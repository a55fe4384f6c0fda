#pragma once
// A static analysis of a script's text that answers one question: can the script access a key that
// it does not declare? Most scripts cannot, and those need only the locks of their declared keys'
// partitions (script_run.h).
//
// The analysis is conservative. It accepts a script only if all of the following hold:
//
//   - The script calls commands as redis.call('NAME', ...) or redis.pcall('NAME', ...), with a
//     literal command name. `server` may stand for `redis`.
//   - Each key argument is KEYS[...], a local variable that only ever holds KEYS[...], or
//     unpack(KEYS).
//   - The script reaches `redis` and KEYS in no other way: not through an alias, the global table,
//     a function environment or loaded code.
//
// In a library, the first parameter of the registered functions takes the place of KEYS. All those
// functions must give that parameter the same name, and no other variable may have that name.
//
// Both functions are pure, and may run on any thread.

#include <string_view>

namespace norn {

// Returns true if `script` is proven to access only its declared keys.
bool NamesDeclaredKeysOnly(std::string_view script);
// Returns true if every function in the library `code` is proven to access only its declared keys.
bool LibraryNamesDeclaredKeysOnly(std::string_view code);

}  // namespace norn
