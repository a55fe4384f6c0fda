#include "net/elastic/kubernetes/api_objects.h"

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <vector>

#include "engine/base/number.h"
#include "engine/families/json/document.h"

namespace norn::net::elastic {
namespace {

// A member that is missing, or of another kind, reads as empty.
class ApiObject {
 public:
  using Path = std::initializer_list<std::string_view>;

  explicit ApiObject(std::string_view text) {
    constexpr size_t kDepthMax = 64;
    json::ParseResult result{};
    document_ = json::Document::Of(text, kDepthMax, &result);
  }

  json::Value root() const { return document_ ? document_->root() : json::Value(); }

  json::Value At(json::Value value, Path path) const {
    for (const std::string_view name : path) {
      if (!value || value.kind() != json::Kind::kObject) return {};
      const std::optional<uint32_t> key = document_->keys().Find(name);
      value = key ? json::FindMember(value, *key) : json::Value();
    }
    return value;
  }

  std::string_view Text(json::Value from, Path path) const {
    const json::Value value = At(from, path);
    return value && value.kind() == json::Kind::kString ? value.String() : std::string_view();
  }

  std::vector<json::Value> List(json::Value from, Path path) const {
    std::vector<json::Value> all;
    const json::Value value = At(from, path);
    if (!value || value.kind() != json::Kind::kArray) return all;
    for (json::Items items(value); items.Next();) all.push_back(items.value());
    return all;
  }

  bool Is(std::string_view kind) const { return Text(root(), {"kind"}) == kind; }

 private:
  std::unique_ptr<json::Document> document_;  // null: the text is no JSON
};

std::optional<std::map<uint32_t, std::string>> FieldOfPods(const ApiObject& list,
                                                           std::string_view set,
                                                           std::string_view field) {
  if (!list.Is("EndpointSliceList")) return std::nullopt;
  std::map<uint32_t, std::string> values;
  for (const json::Value slice : list.List(list.root(), {"items"})) {
    for (const json::Value endpoint : list.List(slice, {"endpoints"})) {
      const auto ordinal = OrdinalInSet(list.Text(endpoint, {"targetRef", "name"}), set);
      const std::string_view value = list.Text(endpoint, {field});
      if (ordinal) values[*ordinal] = IsApiWord(value) ? value : "";
    }
  }
  return values;
}

}  // namespace

bool IsApiWord(std::string_view text) {
  constexpr size_t kWordBytesMax = 253;
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
  return !text.empty() && text.size() <= kWordBytesMax && text.front() != '.' &&
         text.find_first_not_of(kAllowed) == std::string_view::npos;
}

std::optional<uint32_t> OrdinalInSet(std::string_view pod, std::string_view set) {
  if (!pod.starts_with(set) || !pod.substr(set.size()).starts_with('-')) return std::nullopt;
  const std::optional<int64_t> ordinal = ParseInt64(pod.substr(set.size() + 1));
  if (!ordinal || *ordinal < 0 || *ordinal >= INT32_MAX) return std::nullopt;
  return static_cast<uint32_t>(*ordinal);
}

std::optional<Scale> ParseScale(std::string_view text) {
  const ApiObject object(text);
  Scale scale{.version = std::string(object.Text(object.root(), {"metadata", "resourceVersion"}))};
  if (!object.Is("Scale") || !IsApiWord(scale.version)) return std::nullopt;
  const json::Value replicas = object.At(object.root(), {"spec", "replicas"});
  if (!replicas) return scale;  // the API server leaves 0 out
  if (replicas.kind() != json::Kind::kInteger) return std::nullopt;
  if (replicas.Integer() < 0 || replicas.Integer() > INT32_MAX) return std::nullopt;
  scale.replicas = static_cast<uint32_t>(replicas.Integer());
  return scale;
}

std::optional<std::map<uint32_t, std::string>> ParseZones(std::string_view text,
                                                          std::string_view set) {
  return FieldOfPods(ApiObject(text), set, "zone");
}

std::optional<std::map<uint32_t, std::string>> ParseHosts(std::string_view text,
                                                          std::string_view set) {
  return FieldOfPods(ApiObject(text), set, "nodeName");
}

std::string ApiMessage(std::string_view body) {
  constexpr size_t kMessageBytesMax = 300;
  const ApiObject status(body);
  std::string line((status.Is("Status") ? status.Text(status.root(), {"message"}) : body)
                       .substr(0, kMessageBytesMax));
  std::replace_if(
      line.begin(), line.end(), [](char c) { return c < ' ' || c > '~'; }, ' ');
  line.erase(line.find_last_not_of(' ') + 1);
  return line;
}

}  // namespace norn::net::elastic
