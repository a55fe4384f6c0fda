#pragma once
// The function libraries that go with migrating slots, so that FCALL keeps working for their keys, however the libraries were loaded.
//
//   L1  The target gets each library of the source that it lacks.
//   L2  Where the two conflict, by a library's name or a function's, a target with slots keeps its own: its clients use it. A target
//       without slots takes the source's, since its own may be left over from an earlier role.
//
// Pure.

#include <string>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/script/library.h"
#include "net/wire/reply_parser.h"

namespace norn::net {

struct LibraryCopy {
  struct Inputs {
    const LibrarySet& source;
    const LibrarySet& source_before;  // at the previous copy of this migration
    const Reply& target_list;         // to FUNCTION LIST WITHCODE; an error counts as no libraries
    bool target_has_slots = false;
  };
  static LibraryCopy Plan(const Inputs& in);

  ByteBuffer commands = {};                 // for the target; some may fail there, without harm
  std::vector<std::string> sent = {};       // names of libraries
  std::vector<std::string> conflicts = {};  // names of libraries that are not sent (L2)
};

}  // namespace norn::net
