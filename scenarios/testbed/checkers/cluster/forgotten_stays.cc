#include "scenarios/testbed/checkers/cluster/forgotten_stays.h"

#include <string>
#include <utility>

namespace norn::scenarios {

void ForgottenStays::See(const Sighting& sighting) {
  const NodeView& view = *sighting.view;
  const uint64_t before = std::exchange(versions_[sighting.node], view.membership_version());
  if (!sighting.first && before == view.membership_version()) return;
  ForgottenBook::Ids known;
  for (const auto& [id, other] : view.nodes()) known.insert(id);
  const std::string wrong = book_.Note(sighting.node, known, view.forget_ttl().ns, seen_.now_ns());
  tally_.examined = book_.examined();
  if (!wrong.empty()) seen_.Fail(tally_, sighting.node, wrong);
}

}  // namespace norn::scenarios
