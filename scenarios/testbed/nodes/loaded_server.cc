#include "scenarios/testbed/nodes/loaded_server.h"

#include <string>
#include <utility>
#include <vector>

#include "engine/env/abi/world_calls.h"

namespace norn::scenarios {
namespace {

abi::Text TextOf(std::string_view text) { return {text.data(), text.size()}; }

absl::Status StatusOf(int32_t code, const std::string& why) {
  return code == 0 ? absl::OkStatus() : absl::Status(static_cast<absl::StatusCode>(code), why);
}

abi::TextSink SinkTo(std::string& text) {
  return {&text, [](void* to, abi::Text part) {
            static_cast<std::string*>(to)->assign(part.data, part.size);
          }};
}

}  // namespace

LoadedServer::LoadedServer(LoadedEngine engine, env::Env& env, ServerOptions options)
    : engine_(*engine.calls),
      inspection_(engine.inspection),
      options_(std::move(options)),
      world_(abi::CallsOf(env)) {}

LoadedServer::~LoadedServer() {
  if (node_ != nullptr) engine_.free(node_);
}

absl::Status LoadedServer::Start() {
  std::vector<abi::Option> options;
  for (const auto& [name, value] : options_) options.push_back({TextOf(name), TextOf(value)});
  std::string why;
  node_ = engine_.make(&world_, options.data(), options.size(), SinkTo(why));
  if (node_ == nullptr) {
    return absl::InvalidArgumentError("release " + std::string(release()) + ": " + why);
  }
  const int32_t code = engine_.start(node_, SinkTo(why));
  if (code != 0) return StatusOf(code, why);
  abi::Glance glance;
  engine_.glance(node_, &glance);
  if (glance.file_version != 0) view_.emplace(LoadedEngine{&engine_, inspection_}, node_);
  return absl::OkStatus();
}

void LoadedServer::Stop(std::function<void()> refused) {
  refused_ = std::move(refused);
  engine_.stop(
      node_, [](void* argument) { static_cast<LoadedServer*>(argument)->refused_(); }, this);
}

const NodeView* LoadedServer::view() {
  if (!view_) return nullptr;
  view_->Expire();
  return &*view_;
}

DataPlace LoadedServer::data() {
  if (!view_) return {};
  view_->Expire();
  const abi::Glance& glance = view_->Glanced();
  return {{glance.history.data, glance.history.size}, glance.offset, view_->Synchronous().data_id};
}

std::optional<KeyState> LoadedServer::Peek(int64_t db, std::string_view key) {
  if (inspection_->has_key(node_, db, TextOf(key)) != 0) return std::nullopt;
  return KeyState{};
}

std::vector<std::string> LoadedServer::PeekList(std::string_view key) {
  std::vector<std::string> elements;
  const auto append = [](void* to, abi::Text element) {
    static_cast<std::vector<std::string>*>(to)->emplace_back(element.data, element.size);
  };
  inspection_->elements(node_, TextOf(key), {&elements, append});
  return elements;
}

}  // namespace norn::scenarios
