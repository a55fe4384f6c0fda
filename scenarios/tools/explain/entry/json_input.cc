#include "scenarios/tools/explain/entry/json_input.h"

#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>

#include <ranges>
#include <utility>

namespace norn::scenarios {

class JsonInput::Builder : public rapidjson::BaseReaderHandler<rapidjson::UTF8<>, Builder> {
 public:
  explicit Builder(std::vector<Node>& nodes) : nodes_(nodes) {}

  bool Null() { return Add({Type::kNull}); }
  bool Bool(bool value) { return Add({value ? Type::kTrue : Type::kFalse}); }
  bool RawNumber(const char* text, size_t size, bool /*copy*/) {
    return Add({Type::kNumber, std::string(text, size)});
  }
  bool String(const char* text, size_t size, bool /*copy*/) {
    return Add({Type::kString, std::string(text, size)});
  }
  bool Key(const char* text, size_t size, bool /*copy*/) {
    key_.assign(text, size);
    return true;
  }
  bool StartObject() { return Open(Type::kObject); }
  bool StartArray() { return Open(Type::kArray); }
  bool EndObject(size_t /*members*/) { return Close(); }
  bool EndArray(size_t /*elements*/) { return Close(); }

 private:
  bool Add(Node node) {
    if (!open_.empty()) {
      Node& parent = nodes_[open_.back()];
      if (parent.type == Type::kArray) key_ = std::to_string(parent.children.size());
      parent.children.try_emplace(key_, nodes_.size());
    }
    nodes_.push_back(std::move(node));
    return true;
  }
  bool Open(Type type) {
    Add({type});
    open_.push_back(nodes_.size() - 1);
    return true;
  }
  bool Close() {
    open_.pop_back();
    return true;
  }

  std::vector<Node>& nodes_;
  std::vector<size_t> open_;  // the arrays and objects around the next value
  std::string key_;
};

std::optional<JsonInput> JsonInput::Parse(std::string_view text) {
  constexpr unsigned kFlags =
      rapidjson::kParseIterativeFlag | rapidjson::kParseNumbersAsStringsFlag;
  JsonInput input;
  Builder builder(input.nodes_);
  rapidjson::MemoryStream stream(text.data(), text.size());
  if (rapidjson::Reader().Parse<kFlags>(stream, builder).IsError()) return std::nullopt;
  return input;
}

const JsonInput::Node* JsonInput::Find(std::string_view path) const {
  const Node* node = &nodes_.front();
  for (const auto step : path | std::views::split('/') | std::views::drop(1)) {
    const auto child = node->children.find(std::string_view(step));
    if (child == node->children.end()) return nullptr;
    node = &nodes_[child->second];
  }
  return node;
}

const JsonInput::Node* JsonInput::Find(std::string_view path, Type type) const {
  const Node* const node = Find(path);
  return node != nullptr && node->type == type ? node : nullptr;
}

bool JsonInput::IsFalse(std::string_view path) const { return Find(path, Type::kFalse) != nullptr; }

std::optional<std::string> JsonInput::String(std::string_view path) const {
  const Node* const node = Find(path, Type::kString);
  return node != nullptr ? std::optional(node->text) : std::nullopt;
}

std::optional<std::string> JsonInput::NumberAsWritten(std::string_view path) const {
  const Node* const node = Find(path, Type::kNumber);
  return node != nullptr ? std::optional(node->text) : std::nullopt;
}

std::optional<size_t> JsonInput::ArraySize(std::string_view path) const {
  const Node* const node = Find(path, Type::kArray);
  return node != nullptr ? std::optional(node->children.size()) : std::nullopt;
}

}  // namespace norn::scenarios
