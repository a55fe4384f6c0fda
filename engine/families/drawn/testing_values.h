#pragma once
// The model's values: what keys hold, over std containers. Replies are written as reply_value.h shows them.

#include <any>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "engine/families/json/testing_json.h"

namespace norn::reference {

inline std::string Int(int64_t value) { return ":" + std::to_string(value); }
inline std::string Bulk(const std::string& text) { return "$" + text; }
inline std::string Array(const std::vector<std::string>& items) {
  std::string text = "[";
  for (const std::string& item : items) text += (text.size() == 1 ? "" : ", ") + item;
  return text + "]";
}

using Words = std::vector<std::string>;
using List = std::deque<std::string>;
using Set = std::set<std::string>;
struct Field {
  std::string value;
  std::optional<int64_t> deadline_ms;
};
using Hash = std::map<std::string, Field>;

using Zset = std::map<std::string, double>;

using EntryId = std::pair<uint64_t, uint64_t>;
struct Pending {
  std::string consumer;
  int64_t delivered_ms = 0;
  int64_t deliveries = 0;
  int64_t released = 0;  // not 0: it has no consumer, and this is its turn
};
struct Consumer {
  int64_t seen_ms = 0;
  int64_t active_ms = -1;  // was never handed anything
};
struct Group {
  EntryId last;
  std::optional<int64_t> entries_read;
  std::map<std::string, Consumer> consumers;
  std::map<EntryId, Pending> pending;
};
struct Producers {
  int64_t duration_s = 100;
  int64_t records_max = 100;
  std::map<std::string, std::map<EntryId, std::string>> sent;
  int64_t added = 0;
  int64_t duplicates = 0;
};
struct Stream {
  std::map<EntryId, Words> entries;  // fields and values in turn
  EntryId last;
  EntryId max_deleted;
  int64_t entries_added = 0;
  std::map<std::string, Group> groups;
  std::optional<Producers> producers;
  int64_t releases = 0;
  static bool empty() { return false; }  // stays without entries
};

// A string that PFADD or PFMERGE made. How the registers are packed is looked at where the string is read.
struct HyperLogLog {
  std::map<uint64_t, int> registers;  // those that are not 0
  bool dense = false;                 // as far as anybody saw
  bool counted = false;               // the count is kept in it
  static bool empty() { return false; }
};

// Items, and bitmaps with so many of them each. Which others the filter takes for its own is up to the server.
struct Bloom {
  struct Bitmap {
    int64_t capacity;
    int64_t items = 0;
  };
  std::vector<Bitmap> bitmaps;
  int64_t expansion = 2;
  Set present;  // what it said it has: that never changes
  int asked = 0;
  int mistaken = 0;
  static bool empty() { return false; }
};

// What is kept of items, and how often. Two items of which the same is kept are one to the filter.
struct Cuckoo {
  int64_t buckets = 0;  // of each table
  int64_t bucket_size = 2;
  int64_t expansion = 1;  // 0: it can be full
  using Kept = std::pair<uint64_t, uint64_t>;
  std::map<Kept, int64_t> items;
  static bool empty() { return false; }
};

struct CountMin {
  uint64_t width = 0;
  uint64_t depth = 0;
  std::map<std::pair<uint64_t, uint64_t>, int64_t> counts;  // by row and column
  static bool empty() { return false; }
};

// How often items came. Which of them lead, and what their counts are taken for, is up to the server.
struct TopK {
  size_t k = 0;
  std::map<std::string, int64_t> times;
  Set leaders;
  static bool empty() { return false; }
};

// All values that a t-digest has seen, and how often.
struct Seen {
  double compression = 100;
  std::map<double, double> values;
  static bool empty() { return false; }
};

// Of a type that the model knows only from its family's folder (ModelPart).
struct Own {
  std::any value;
  static bool empty() { return false; }
};

struct Value {
  std::variant<List, Set, Hash, Zset, std::string, Stream, HyperLogLog, Bloom, Cuckoo, CountMin,
               TopK, Seen, Json, Own>
      data;
  std::optional<int64_t> deadline_ms;
};

struct WrongType {
  std::string error = "-WRONGTYPE Operation against a key holding the wrong kind of value";
};

}  // namespace norn::reference
