#include "engine/families/json/document_type.h"

#include <bit>
#include <cmath>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/families/json/cbor_reader.h"
#include "engine/families/json/measure.h"
#include "engine/families/json/printer.h"

namespace norn::json {
namespace {

// ---- snapshots ----

// Of Redis 8.8 and later: CBOR.
constexpr int kCborVersion = 4;
// Of valkey-json, and of RedisJSON since 2.0: the text.
constexpr int kTextVersion = 3;
// Of RedisJSON 2.0's first releases: the text, and what an index wanted.
constexpr int kIndexedVersion = 2;
// Of RedisJSON 1: part by part.
constexpr int kPartsVersion = 0;

enum Part : uint64_t {
  kNullPart = 0x01,
  kStringPart = 0x02,
  kDoublePart = 0x04,
  kIntegerPart = 0x08,
  kBoolPart = 0x10,
  kObjectPart = 0x20,
  kArrayPart = 0x40,
  kMemberPart = 0x80,
};

void ReadScalar(uint64_t part, ValueReader& in, Packer& packer) {
  switch (part) {
    case kNullPart:
      return packer.Literal(Kind::kNull);
    case kStringPart:
      return packer.String(in.String());
    case kIntegerPart:
      return packer.Integer(in.Signed());
    case kBoolPart:
      return packer.Literal(in.String() == "1" ? Kind::kTrue : Kind::kFalse);
    case kDoublePart: {
      const double value = in.Double();
      if (!std::isfinite(value)) return in.Fail("no number");
      std::string text;
      PrintDouble(value, &text);
      return packer.Number(text);
    }
    default:
      in.Fail("no part of a document");
  }
}

void ReadParts(ValueReader& in, Packer& packer) {
  struct Open {
    uint64_t left;
    bool keyed;
  };
  std::vector<Open> open;
  do {
    if (!open.empty()) {
      if (open.back().left == 0) {
        packer.End();
        open.pop_back();
        continue;
      }
      --open.back().left;
      if (open.back().keyed) {
        if (in.Unsigned() != kMemberPart) in.Fail("no member of an object");
        packer.Key(in.String());
      }
    }
    const uint64_t part = in.Unsigned();
    if (part == kObjectPart || part == kArrayPart) {
      packer.Begin(part == kObjectPart ? Kind::kObject : Kind::kArray);
      open.push_back({in.Unsigned(), part == kObjectPart});
    } else {
      ReadScalar(part, in, packer);
    }
  } while (!open.empty() && in.ok());
}

std::unique_ptr<NamedObject> Load(int version, ValueReader& in, const TypeRules&) {
  auto document = std::make_unique<Document>();
  if (version == kPartsVersion) {
    document->Pack([&](Packer& packer) {
      ReadParts(in, packer);
      return in.ok();
    });
  } else if (version == kCborVersion) {
    const std::string_view bytes = in.String();
    document->Pack([&](Packer& packer) {
      if (in.ok() && !ReadCbor(bytes, packer, in.pace())) in.Fail("no document in CBOR");
      return in.ok();
    });
  } else if (version == kTextVersion || version == kIndexedVersion) {
    ParseResult result;
    document = Document::Of(in.String(), kAnyDepth, &result, in.pace());
    if (document == nullptr) in.Fail("no JSON text");
    if (version == kIndexedVersion && in.Unsigned() > 0) {
      in.String();
      in.String();
    }
  } else {
    in.Fail("of an unknown version");
  }
  if (!in.ok()) return nullptr;
  return document;
}

bool ReadsOtherVersion(int version) {
  return version == kPartsVersion || version == kIndexedVersion || version == kCborVersion;
}

// ---- the log ----

// Of one command's text, about.
constexpr size_t kCommandBytesMax = 64 * 1024;

// What one word can say. Others are made empty first, and filled by further commands.
bool IsSmall(Value value) { return BytesOf(value) <= kCommandBytesMax; }

std::string TextOf(const Document& document, Value value) {
  if (!IsSmall(value) && value.IsContainer()) return value.kind() == Kind::kArray ? "[]" : "{}";
  std::string text;
  Print(value, document.keys(), {}, &text);
  return text;
}

class Rebuild {
 public:
  Rebuild(const Document& document, std::string_view key, EmitCommand emit)
      : document_(document), key_(key), emit_(emit) {}

  void Run() {
    Set("$", document_.root());
    while (!left_.empty()) {
      const auto [path, container] = std::move(left_.back());
      left_.pop_back();
      container.kind() == Kind::kArray ? Append(path, container) : Fill(path, container);
    }
  }

 private:
  void Set(const std::string& path, Value value) {
    const std::string text = TextOf(document_, value);
    const std::string_view words[] = {"JSON.SET", key_, path, text};
    emit_(words);
    Later(path, value);
  }
  void Later(const std::string& path, Value value) {
    if (value.IsContainer() && !IsSmall(value)) left_.emplace_back(path, value);
  }
  void Fill(const std::string& path, Value object) {
    for (Items items(object); items.Next();) {
      std::string member = path + "[";
      PrintString(document_.keys().Name(items.key()), &member);
      Set(member + "]", items.value());
    }
  }
  void Append(const std::string& path, Value array) {
    std::vector<std::string> texts;
    size_t bytes = 0;
    const auto finish = [&] {
      std::vector<std::string_view> words = {"JSON.ARRAPPEND", key_, path};
      words.insert(words.end(), texts.begin(), texts.end());
      if (!texts.empty()) emit_(words);
      texts.clear();
      bytes = 0;
    };
    size_t index = 0;
    for (Items items(array); items.Next(); ++index) {
      texts.push_back(TextOf(document_, items.value()));
      bytes += texts.back().size();
      if (!NORN_PLANTED("N08")) Later(path + "[" + std::to_string(index) + "]", items.value());
      if (texts.size() == kRebuildElementsMax || bytes > kCommandBytesMax) finish();
    }
    finish();
  }

  const Document& document_;
  std::string_view key_;
  EmitCommand emit_;
  std::vector<std::pair<std::string, Value>> left_;
};

// ---- digests ----

// The sums that valkey-json makes: each value ends a sequence, and the order of members counts.
class Sequences {
 public:
  void Add(std::string_view bytes) { sequence_.Mix(bytes); }
  void Add(int64_t value) { Add(Int64Text(value).view()); }
  void End() {
    all_.Xor(sequence_.bytes());
    sequence_ = {};
  }
  void AddWhole(Value value) {
    switch (value.kind()) {
      case Kind::kNull:
        Add(-1);
        break;
      case Kind::kFalse:
      case Kind::kTrue:
        Add(value.kind() == Kind::kTrue ? 1 : 0);
        break;
      case Kind::kInteger:
        Add(value.Integer());
        break;
      case Kind::kNumber:
        Add(std::bit_cast<int64_t>(value.Double()));
        break;
      case Kind::kString:
        Add(value.String());
        break;
      case Kind::kArray:
      case Kind::kObject:
        Add(static_cast<int64_t>(CountItems(value)));
    }
    End();
  }
  std::string_view bytes() const { return all_.bytes(); }

 private:
  DatasetDigest sequence_;
  DatasetDigest all_;
};

}  // namespace

const NamedType kDocumentType = {"ReJSON-RL", kTextVersion, Load, ReadsOtherVersion,
                                 Document::OfImage};

void SaveDocument(const Document& document, ValueWriter& out) {
  constexpr size_t kPartBytes = 16 * 1024;
  constexpr size_t kCompressedBytesMax = 256 * 1024;
  // The length comes first, so a long text is printed twice.
  std::string text;
  size_t bytes = 0;
  PrintInParts(document.root(), document.keys(), kPartBytes, [&](std::string_view part) {
    bytes += part.size();
    if (bytes <= kCompressedBytesMax || !out.is_paced()) text += part;
    out.NoteWork(part.size());
  });
  if (text.size() == bytes) return out.String(text);
  out.BeginString(bytes);
  PrintInParts(document.root(), document.keys(), kPartBytes,
               [&](std::string_view part) { out.StringPart(part); });
}

void EmitDocument(const Document& document, std::string_view key, EmitCommand emit) {
  Rebuild(document, key, emit).Run();
}

void DigestDocument(const Document& document, DatasetDigest& digest) {
  Sequences sequences;
  sequences.AddWhole(document.root());
  std::vector<Items> open;
  if (document.root().IsContainer()) open.emplace_back(document.root());
  while (!open.empty()) {
    Items& items = open.back();
    if (!items.Next()) {
      open.pop_back();
      continue;
    }
    if (items.keyed()) sequences.Add(document.keys().Name(items.key()));
    const Value value = items.value();
    sequences.AddWhole(value);
    if (value.IsContainer()) open.emplace_back(value);
  }
  digest.Xor(sequences.bytes());
}

}  // namespace norn::json
