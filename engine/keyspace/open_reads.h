#pragma once
// Reads that take long and gave this shard back before they were done (exec/run/long_read.h). Whoever writes a key tells them first.
//
// Such a read goes on with the iterators that it has, so it hears of every write to a value's bytes, even where the value stays equal.
// Costs one branch a write while no read is open. Runs under the shard's token.

#include <algorithm>
#include <vector>

#include "engine/base/ids.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/key_map.h"

namespace norn {

class OpenRead {
 public:
  // `before`: as it still is; null: the key is new.
  virtual void BeforeWrite(DbIndex db, const Key& key, const Entry* before) = 0;
  // Many keys, or whole databases.
  virtual void BeforeAll() = 0;

 protected:
  ~OpenRead() = default;
};

class OpenReads {
 public:
  // Until Close, `read` is told.
  void Open(OpenRead& read) { reads_.push_back(&read); }
  void Close(OpenRead& read) { std::erase(reads_, &read); }
  bool empty() const { return reads_.empty(); }

  void BeforeWrite(DbIndex db, const Key& key, const Entry* before) {
    for (OpenRead* read : reads_) read->BeforeWrite(db, key, before);
  }
  void BeforeAll() {
    for (OpenRead* read : reads_) read->BeforeAll();
  }

 private:
  std::vector<OpenRead*> reads_;
};

}  // namespace norn
