#include "engine/search/codec.h"

namespace norn::search {
namespace {

constexpr int kListDepthMax = 16;

}  // namespace

void Encoder::Put(const Value& value) {
  Uint(static_cast<uint64_t>(value.kind));
  if (value.kind == Value::Kind::kNumber) Double(value.number);
  if (value.kind == Value::Kind::kNumber || value.is_text()) Text(value.text);
  if (value.kind != Value::Kind::kList) return;
  Uint(value.list.size());
  for (const Value& item : value.list) Put(item);
}

Value Decoder::ValueAt(int depth) {
  Value value{.kind = static_cast<Value::Kind>(Uint(static_cast<uint64_t>(Value::Kind::kList)))};
  if (value.kind == Value::Kind::kNumber) value.number = Double();
  if (value.kind == Value::Kind::kNumber || value.is_text()) value.text = Text();
  if (value.kind != Value::Kind::kList) return value;
  if (depth == kListDepthMax) Fail();
  for (size_t left = Count(); left > 0 && ok(); --left) value.list.push_back(ValueAt(depth + 1));
  return value;
}

}  // namespace norn::search
