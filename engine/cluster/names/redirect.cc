#include "engine/cluster/names/redirect.h"

#include <fmt/format.h>

#include "engine/base/number.h"

namespace norn::cluster {
namespace {

constexpr std::string_view RedirectPrefix(Redirect::Kind kind) {
  return kind == Redirect::Kind::kMoved ? "MOVED " : "ASK ";
}

}  // namespace

std::optional<Redirect> Redirect::FromError(std::string_view error) {
  const Kind kind = error.starts_with(RedirectPrefix(Kind::kAsk)) ? Kind::kAsk : Kind::kMoved;
  if (!error.starts_with(RedirectPrefix(kind))) return std::nullopt;
  error.remove_prefix(RedirectPrefix(kind).size());
  const size_t blank = error.find(' ');
  if (blank == std::string_view::npos) return std::nullopt;
  const std::optional<uint64_t> slot = ParseUint64(error.substr(0, blank));
  if (!slot || *slot >= kSlotCount) return std::nullopt;
  return Redirect{kind, SlotId{static_cast<uint16_t>(*slot)}, std::string(error.substr(blank + 1))};
}

std::string Redirect::ErrorText() const {
  return fmt::format("{}{} {}", RedirectPrefix(kind), slot.value, endpoint);
}

std::string_view Redirect::host() const {
  return std::string_view(endpoint).substr(0, endpoint.rfind(':'));
}

uint16_t Redirect::port() const {
  const size_t colon = endpoint.rfind(':');
  if (colon == std::string::npos) return 0;
  const uint64_t port = ParseUint64(std::string_view(endpoint).substr(colon + 1)).value_or(0);
  return port <= UINT16_MAX ? static_cast<uint16_t>(port) : 0;
}

}  // namespace norn::cluster
