#pragma once
// Refusal: why a command may not run here. Runner::Refuse replies the text, and passes a redirect
// to the ReplySink.

#include <optional>
#include <string>
#include <utility>

#include "engine/cluster/names/redirect.h"

namespace norn {

struct Refusal {
  Refusal() = default;
  explicit Refusal(std::string error) : text(std::move(error)) {}
  explicit Refusal(cluster::Redirect to) : text(to.ErrorText()), redirect(std::move(to)) {}

  // Tells whether the command may run.
  bool empty() const { return text.empty(); }

  std::string text;  // the error, without its dash
  std::optional<cluster::Redirect> redirect;
};

}  // namespace norn
