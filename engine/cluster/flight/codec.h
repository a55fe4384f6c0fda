#pragma once
// Values as bytes for recordings, and back: one function serves both directions, so that neither can forget a field.
//
// A struct is stored as the number of its members and their values, in the order of their declaration. A later release may append
// members, and must not reorder them: what an earlier one wrote leaves the new ones as they were constructed. Numbers are varints, low
// bits first. A struct that is not stored whole has a function in this namespace:
//
//   template <typename Codec>
//   void Fields(Codec& codec, Message& in) {
//     auto& [link, bytes, decoded] = in;  // names all members, or it does not compile
//     codec(link, bytes);
//   }
//
// Pure; the reader believes no length before it was compared with what is there.

#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/time.h"
#include "engine/base/varint.h"
#include "engine/cluster/flight/aggregate.h"

namespace norn::cluster::flight {

// What times are told relative to: those of the record before.
struct Clocks {
  Instant now;
  WallTime wall;
};

class Writer {
 public:
  static constexpr bool kReads = false;
  explicit Writer(std::string& out, Clocks clocks = {}) : clocks(clocks), out_(out) {}

  template <typename... Values>
  void operator()(Values&... values) {
    static_assert(sizeof...(Values) < 0x80);
    out_.push_back(static_cast<char>(sizeof...(Values)));
    (Code(*this, values), ...);
  }
  void Number(uint64_t& value) {
    char bytes[kVarintBytesMax];
    out_.append(bytes, static_cast<size_t>(PutVarint(value, bytes) - bytes));
  }
  void Bytes(std::string_view bytes) {
    uint64_t size = bytes.size();
    Number(size);
    out_.append(bytes);
  }

  Clocks clocks;

 private:
  std::string& out_;
};

class Reader {
 public:
  static constexpr bool kReads = true;
  explicit Reader(std::string_view in, Clocks clocks = {}) : clocks(clocks), in_(in) {}

  template <typename... Values>
  void operator()(Values&... values) {
    const uint8_t count = in_.empty() ? 0xff : static_cast<uint8_t>(in_[0]);
    if (count > sizeof...(Values)) return Fail(in_.empty() ? Fault::kShort : Fault::kNewer);
    in_.remove_prefix(1);
    size_t at = 0;
    ((at++ < count && ok() ? Code(*this, values) : void()), ...);
  }
  void Number(uint64_t& value) {
    value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      if (in_.empty()) return Fail(Fault::kShort);
      const auto byte = static_cast<uint8_t>(in_[0]);
      in_.remove_prefix(1);
      value |= uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return;
    }
    Fail(Fault::kMalformed);
  }
  // A view into what is read.
  std::string_view Bytes() {
    uint64_t size = 0;
    Number(size);
    if (size > in_.size()) Fail(Fault::kShort);
    if (!ok()) return {};
    const std::string_view bytes = in_.substr(0, size);
    in_.remove_prefix(size);
    return bytes;
  }
  // Of things that have a byte each at least.
  size_t Count() {
    uint64_t count = 0;
    Number(count);
    if (count > in_.size()) Fail(Fault::kShort);
    return ok() ? static_cast<size_t>(count) : 0;
  }

  enum class Fault : uint8_t { kNone, kShort, kMalformed, kNewer };
  void Fail(Fault fault) {
    if (fault_ == Fault::kNone) fault_ = fault;
    in_ = {};
  }
  bool ok() const { return fault_ == Fault::kNone; }
  Fault fault() const { return fault_; }
  std::string_view rest() const { return in_; }

  Clocks clocks;

 private:
  std::string_view in_;
  Fault fault_ = Fault::kNone;
};

template <typename Codec, typename T>
requires std::is_arithmetic_v<T> || std::is_enum_v<T>
void Code(Codec& codec, T& value) {
  static_assert(!std::is_floating_point_v<T>);
  uint64_t number = 0;
  if constexpr (!Codec::kReads) {
    number = static_cast<uint64_t>(value);
    if (std::is_signed_v<T>) number = ZigZag(number);
  }
  codec.Number(number);
  if constexpr (Codec::kReads) {
    value = static_cast<T>(std::is_signed_v<T> ? UnZigZag(number) : number);
  }
}

// Relative to `base`, modulo 2^64: what is no time of this clock (Never) has more bytes, and comes back all the same.
template <typename Codec>
void CodeTime(Codec& codec, int64_t& value, int64_t base) {
  int64_t difference =
      static_cast<int64_t>(static_cast<uint64_t>(value) - static_cast<uint64_t>(base));
  Code(codec, difference);
  if constexpr (Codec::kReads) {
    value = static_cast<int64_t>(static_cast<uint64_t>(difference) + static_cast<uint64_t>(base));
  }
}
template <typename Codec>
void Code(Codec& codec, Instant& value) {
  CodeTime(codec, value.ns, codec.clocks.now.ns);
}
template <typename Codec>
void Code(Codec& codec, WallTime& value) {
  CodeTime(codec, value.us, codec.clocks.wall.us);
}
template <typename Codec>
void Code(Codec& codec, Duration& value) {
  Code(codec, value.ns);
}
template <typename Codec>
void Code(Codec& codec, MaybeInstant& value) {
  Instant at = value.value_or(Instant::Past());
  Code(codec, at);
  if constexpr (Codec::kReads) value = at;
}

template <typename Codec>
void Code(Codec& codec, std::string& value) {
  if constexpr (Codec::kReads) {
    value = codec.Bytes();
  } else {
    codec.Bytes(value);
  }
}
// Read: it lies in what is read.
template <typename Codec>
void Code(Codec& codec, std::string_view& value) {
  if constexpr (Codec::kReads) {
    value = codec.Bytes();
  } else {
    codec.Bytes(value);
  }
}

template <typename Codec, typename T>
void Code(Codec& codec, std::optional<T>& value) {
  bool has = value.has_value();
  Code(codec, has);
  if constexpr (Codec::kReads) {
    value.reset();
    if (has) value.emplace(T{});
  }
  if (has) Code(codec, *value);
}
template <typename Codec, typename T>
void Code(Codec& codec, std::unique_ptr<T>& value) {
  bool has = value != nullptr;
  Code(codec, has);
  if constexpr (Codec::kReads) value = has ? std::make_unique<T>() : nullptr;
  if (has) Code(codec, *value);
}
template <typename Codec, typename A, typename B>
void Code(Codec& codec, std::pair<A, B>& value) {
  Code(codec, value.first);
  Code(codec, value.second);
}
template <typename Codec, typename T, size_t N>
void Code(Codec& codec, std::array<T, N>& value) {
  for (T& one : value) Code(codec, one);
}
template <typename Codec, typename T, size_t N>
void Code(Codec& codec, T (&value)[N]) {
  for (T& one : value) Code(codec, one);
}

template <typename Codec, typename T>
void Code(Codec& codec, std::vector<T>& value) {
  if constexpr (Codec::kReads) {
    value.clear();
    // One by one: a length may lie about elements that are larger here than there.
    for (size_t left = codec.Count(); left > 0 && codec.ok(); --left)
      Code(codec, value.emplace_back());
  } else {
    uint64_t count = value.size();
    codec.Number(count);
    for (T& one : value) Code(codec, one);
  }
}
// Sets and maps; those of hashes too, in the order of their keys: equal values are equal bytes.
template <typename Element, typename Codec, typename Container>
void CodeSorted(Codec& codec, Container& value) {
  if constexpr (Codec::kReads) {
    value.clear();
    for (size_t left = codec.Count(); left > 0 && codec.ok(); --left) {
      Element one{};
      Code(codec, one);
      if (codec.ok()) value.insert(std::move(one));
    }
  } else {
    std::map<typename Container::key_type, const typename Container::value_type*> sorted;
    for (const auto& one : value) {
      if constexpr (requires { one.second; }) {
        sorted.emplace(one.first, &one);
      } else {
        sorted.emplace(one, &one);
      }
    }
    uint64_t count = sorted.size();
    codec.Number(count);
    for (const auto& [key, one] : sorted) {
      Element copy = *one;
      Code(codec, copy);
    }
  }
}
template <typename Codec, typename T>
void Code(Codec& codec, std::set<T>& value) {
  CodeSorted<T>(codec, value);
}
template <typename Codec, typename K, typename V>
void Code(Codec& codec, std::map<K, V>& value) {
  CodeSorted<std::pair<K, V>>(codec, value);
}
template <typename Codec, typename K, typename V>
void Code(Codec& codec, absl::flat_hash_map<K, V>& value) {
  CodeSorted<std::pair<K, V>>(codec, value);
}

template <typename Variant, typename Alternative>
void Choose(Variant& value) {
  value.template emplace<Alternative>();
}
// By index: alternatives are appended, never moved.
template <typename Codec, typename... T>
void Code(Codec& codec, std::variant<T...>& value) {
  uint64_t index = value.index();
  codec.Number(index);
  if constexpr (Codec::kReads) {
    constexpr std::array<void (*)(std::variant<T...>&), sizeof...(T)> kChoose = {
        &Choose<std::variant<T...>, T>...};
    if (index >= kChoose.size()) return codec.Fail(Reader::Fault::kNewer);
    kChoose[index](value);
  }
  std::visit([&codec](auto& one) { Code(codec, one); }, value);
}

template <typename Codec, typename T>
requires std::is_class_v<T>
void Code(Codec& codec, T& value) {
  if constexpr (requires { Fields(codec, value); }) {
    Fields(codec, value);
  } else {
    VisitMembers(value, codec);
  }
}

}  // namespace norn::cluster::flight
