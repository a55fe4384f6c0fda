#include "engine/meter/meter.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::meter {
namespace {

// Keeps the due time far from an overflow.
constexpr double kDebtNanosMax = 86'400e9;
// So three commands may run at once, however low the rate is.
constexpr Duration kReservationMax = Duration::Millis(333);

uint64_t PartsOf(const Usage& usage) { return usage.commands * kPartsPerUnit + usage.extra_parts; }

// Returns the time in which the account's share of the rate pays for so many parts.
Duration TimeToPay(const Account& account, uint64_t parts) {
  const double parts_per_s =
      static_cast<double>(account.user->rate()) * kPartsPerUnit * account.share / kWholeRate;
  return {static_cast<int64_t>(
      std::min(static_cast<double>(parts) * 1e9 / parts_per_s, kDebtNanosMax))};
}

// Replaces the instant in `word` by change(instant), and returns what it was.
template <typename Change>
Instant ChangeInstant(env::Executor& executor, env::SharedWord* word, Change change) {
  for (uint64_t found = acl::User::kNothingDue;;) {
    const Instant before{static_cast<int64_t>(found)};
    const uint64_t was =
        executor.CompareAndSwap(word, found, static_cast<uint64_t>(change(before).ns));
    if (was == found) return before;
    found = was;
  }
}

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
  const Duration cost = TimeToPay(account, parts - std::exchange(account.paid_parts, parts));
  const Instant before = ChangeInstant(executor_, user->due_time(), [&](Instant due) {
    return cost == Duration() ? due : std::max(due, now) + cost;
  });
  return std::max(before, now) + cost - kRateBurst;
}

Duration Meter::Estimate(const acl::UserRef& user, uint64_t parts) {
  CHECK(user->rate() != 0);
  const Account& account = AccountOf(user);
  return std::min(std::max(TimeToPay(account, parts), account.recent_cost), kReservationMax);
}

std::optional<Reservation> Meter::Reserve(const acl::UserRef& user, Duration length, Instant now) {
  CHECK(user->rate() != 0);
  const auto extended = [&](Instant end) { return std::max(end, now) + length; };
  const auto fits = [&](Instant end) { return extended(end) <= now + kRateBurst; };
  const Instant before = ChangeInstant(executor_, user->reserved_time(), [&](Instant end) {
    return fits(end) ? extended(end) : end;
  });
  if (!fits(before)) return std::nullopt;
  return Reservation{length, extended(before), PartsOf(AccountOf(user).usage)};
}

void Meter::Release(const acl::UserRef& user, const Reservation& reservation, Instant now) {
  CHECK(user->rate() != 0);
  Account& account = AccountOf(user);
  const Duration cost = TimeToPay(account, PartsOf(account.usage) - reservation.parts_before);
  account.recent_cost = std::min(std::max(cost, Duration{account.recent_cost.ns / 2}), kRateBurst);
  if (now < reservation.end) {
    const Duration unexpired = std::min(reservation.length, reservation.end - now);
    ChangeInstant(executor_, user->reserved_time(),
                  [&](Instant end) { return std::max(end, now + unexpired) - unexpired; });
  }
  account.released.WakeAll();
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
