#pragma once
// WholeHook: takes the commands whose reach (engine/families/reach.h) is more than one slot or the client's own node. It must be the
// last hook, since it refuses in a transaction what no other has claimed and one node cannot run.

#include <span>
#include <vector>

#include "net/endpoint/hook.h"

namespace norn::net::endpoint {

class WholeHook final : public Hook {
 public:
  Claim Claims(Request& request) override;
  void Split(Request& request, std::vector<Call>* calls) override;
  void Merge(Request& request, std::span<Call> calls) override;
  void Run(Request& request) override;
  SlotId SlotOfPrimary(Request& request) override;
};

}  // namespace norn::net::endpoint
