#pragma once
// Keeps alive the dictionaries of one database's compressed values. Only a dictionary's first and last value there touch memory that
// threads share. Destroying it releases all of them, so a flush need not visit the values.

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace norn::compression {

struct ValueDecoder;

class DictionaryRefs {
 public:
  // Requires that the value's dictionary is alive.
  void Add(std::string_view compressed);
  // Requires that the value was added. It cannot be expanded afterwards.
  void Remove(std::string_view compressed);

 private:
  struct Ref {
    std::shared_ptr<const ValueDecoder> decoder;
    uint64_t values = 0;
  };

  std::vector<Ref>::iterator Find(const ValueDecoder* decoder);

  std::vector<Ref> refs_;
};

}  // namespace norn::compression
