#include "engine/meter/meter.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::meter {
namespace {

// Keeps the due time far from an overflow.
constexpr double kDebtNanosMax = 86'400e9;

uint64_t PartsOf(const Usage& usage) { return usage.commands * kPartsPerUnit + usage.extra_parts; }

}  // namespace

[[gnu::noinline]] Account& Meter::LookUp(const acl::UserRef& user) {
  if (user == nullptr) return *(last_ = &of_no_user_);
  Account& account = accounts_.try_emplace(user->name(), executor_).first->second;
  if (account.user != user) {
    // A new rate does not apply to what ran before it.
    if (account.user == nullptr || account.user->due_time() != user->due_time()) {
      account.paid_parts = PartsOf(account.usage);
    }
    account.user = user;
    account.share = ShareOf(user->name());
  }
  return *(last_ = &account);
}

void Meter::AddTo(UsageByUser* sums) const {
  for (const auto& [name, account] : accounts_) {
    if (account.usage != Usage{}) (*sums)[name].Add(account.usage);
  }
}

[[gnu::noinline]] void Meter::Adopt(const std::shared_ptr<const acl::Users>& users) {
  users_ = users;
  has_rates_ = users != nullptr && std::ranges::any_of(*users, [](const auto& entry) {
                 return entry.second->rate() != 0;
               });
}

Instant Meter::Pay(const acl::UserRef& user, Instant now) {
  CHECK(user->rate() != 0);
  Account& account = AccountOf(user);
  const uint64_t parts = PartsOf(account.usage);
  const auto unpaid = static_cast<double>(parts - std::exchange(account.paid_parts, parts));
  const double parts_per_s =
      static_cast<double>(user->rate()) * kPartsPerUnit * account.share / kWholeRate;
  const auto cost_ns = static_cast<int64_t>(std::min(unpaid * 1e9 / parts_per_s, kDebtNanosMax));
  uint64_t found = acl::User::kNothingDue;
  for (;;) {
    const auto before = static_cast<int64_t>(found);
    const int64_t due = cost_ns == 0 ? before : std::max(before, now.ns) + cost_ns;
    const uint64_t was =
        executor_.CompareAndSwap(user->due_time(), found, static_cast<uint64_t>(due));
    if (was == found) return Instant{std::max(due, now.ns)} - kRateBurst;
    found = was;
  }
}

void Meter::SetShares(RateShares shares) {
  shares_ = std::move(shares);
  for (auto& [name, account] : accounts_) account.share = ShareOf(name);
}

uint32_t Meter::ShareOf(const std::string& name) const {
  const auto found = shares_.find(name);
  return found == shares_.end() ? kWholeRate : found->second;
}

}  // namespace norn::meter
