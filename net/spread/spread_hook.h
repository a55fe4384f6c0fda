#pragma once
// Hands the commands that change all nodes from an endpoint to SpreadControl.

#include "engine/command/spread_control.h"
#include "net/endpoint/hook.h"

namespace norn::net {

class SpreadHook final : public endpoint::Hook {
 public:
  // `spread` outlives it.
  explicit SpreadHook(SpreadControl& spread) : spread_(spread) {}

  endpoint::Claim Claims(endpoint::Request& request) override {
    return Spreads(request.spec()) ? endpoint::Claim::kAlone : endpoint::Claim::kNone;
  }
  void Run(endpoint::Request& request) override {
    if (request.session().transaction.open) return request.Refuse(kSpreadInMulti);
    spread_.Run(request.spec(), request.args(), request.session(), request.reply());
  }

 private:
  SpreadControl& spread_;
};

}  // namespace norn::net
