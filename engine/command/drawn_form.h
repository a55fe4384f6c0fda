#pragma once
// What a family tells about its commands so that they can be drawn at random (engine/families/drawn): the forms of their command
// lines, and the kinds of words in these that no other family has.
//
//   form  = item *( " " item )
//   item  = TEXT *( "|" TEXT )          one of these texts
//         | "[" form *( "/" form ) "]"    one of these forms, or none
//         | "(" form ")+"           one to three times
//         | "<" kind ">"            a word of that kind
//         | "#<" kind ">"           one to three words of that kind, after their number
//
// engine/families/drawn/README.md lists the kinds that all families share.

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "engine/base/prng.h"

namespace norn {

enum DrawnFormFlag : uint8_t {
  kByChance = 1 << 0,   // the server chooses among elements
  kUnordered = 1 << 1,  // the order of the reply is free
  kNewer = 1 << 2,      // redis-server 7.0 lacks it, or replies differently
  kByClock = 1 << 3,    // the reply or the data depend on the time
  kScripted = 1 << 4,   // Lua: only a whole node runs it
  kModule = 1 << 5,     // about a type that other servers have from a module
  kOfRedis8 = 1 << 6,   // Valkey and norn 0.3.0 lack it, but can follow it as replicas
  kNoted = 1 << 7,      // such a replica keeps only a part of what it does (streams/stream_notes.h)
};

struct DrawnForm {
  std::string_view text;
  uint8_t flags = 0;
};

// A write command without a form, and why.
struct UndrawnCommand {
  std::string_view name;
  std::string_view reason;
};

// Draws words. The same seed draws the same ones.
class WordSource {
 public:
  explicit WordSource(Prng prng) : prng_(prng) {}

  Prng& prng() { return prng_; }
  std::string Pick(std::initializer_list<std::string_view> of) {
    return std::string(of.begin()[prng_.Below(of.size())]);
  }
  std::string Number(int64_t low, int64_t high) { return std::to_string(prng_.Between(low, high)); }
  // A number that words may let grow, so that most ids or times are newer than those before them.
  int64_t& newest() { return newest_; }

 private:
  Prng prng_;
  int64_t newest_ = 0;
};

// A kind of words.
struct DrawnWord {
  std::string_view name;                              // as forms have it between < and >
  std::string_view key = {};                          // of keys: their names begin so
  std::string (*draw)(WordSource& source) = nullptr;  // of all others
};

}  // namespace norn
