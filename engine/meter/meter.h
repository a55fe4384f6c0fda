#pragma once
// Meter: what the commands of one executor have cost each user, and when a user with a rate may go on.
//
// A command's cost is known only after it has run, so it is paid afterwards. Paying moves the user's due time, which all executors of
// a node share, by cost / rate. Commands run while that time is at most kRateBurst ahead (the generic cell rate algorithm).
//
// That alone would admit any number of expensive commands before the first one is paid. So a command of unknown cost reserves an
// estimate of it while it runs, and a node's reservations for one user add up to about kRateBurst at most. They expire as the rate
// would pay them, so a command that waits long holds no other back for long.
//
// Belongs to one executor. Nothing here parks.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/acl/users.h"
#include "engine/base/time.h"
#include "engine/env/executor.h"
#include "engine/fiber/wait_queue.h"
#include "engine/meter/usage.h"

namespace norn::meter {

inline constexpr Duration kRateBurst = Duration::Seconds(1);

struct Reservation {
  Duration length;
  Instant end;
  uint64_t parts_before = 0;  // of the account's usage
};

struct Account {
  explicit Account(env::Executor& executor) : line(executor), released(executor) {}

  acl::UserRef user;  // as it was last seen; keeps its address from being used again
  Usage usage;
  uint64_t paid_parts = 0;  // of `usage`
  uint32_t share = kWholeRate;
  // The first client that waits for the rate looks at the clock. The others wait in `line`.
  uint32_t waiters = 0;
  bool has_first = false;
  WaitQueue line;
  WaitQueue released;  // a reservation of this executor has ended
  // The highest recent cost of commands with a reservation, as time of the rate. A new user is assumed to be expensive.
  Duration recent_cost = kRateBurst;
};

class Meter {
 public:
  explicit Meter(env::Executor& executor) : executor_(executor), of_no_user_(executor) {}

  // An account lives as long as the meter. That of null is never reported.
  Account& AccountOf(const acl::UserRef& user) {
    return __builtin_expect(last_->user == user, 1) ? *last_ : LookUp(user);
  }
  // Adds what was counted since the start.
  void AddTo(UsageByUser* sums) const;

  // Tells whether any of `users` has a rate.
  bool HasRates(const std::shared_ptr<const acl::Users>& users) {
    if (__builtin_expect(users != users_, 0)) Adopt(users);
    return has_rates_;
  }
  // Spares HasRates the search through `users`.
  void NoteUsers(std::shared_ptr<const acl::Users> users, bool has_rates) {
    users_ = std::move(users);
    has_rates_ = has_rates;
  }
  // Pays for what the user has run here. Returns from when on it may run more. Requires a user with a rate.
  Instant Pay(const acl::UserRef& user, Instant now);
  // Returns the time of the user's rate to reserve for one command of unknown cost. `parts`: the least that it is assumed to cost.
  Duration Estimate(const acl::UserRef& user, uint64_t parts);
  // Returns nullopt while the user has too many reservations. These three require a user with a rate, and Release the same one.
  std::optional<Reservation> Reserve(const acl::UserRef& user, Duration length, Instant now);
  void Release(const acl::UserRef& user, const Reservation& reservation, Instant now);
  void SetShares(RateShares shares);

 private:
  Account& LookUp(const acl::UserRef& user);
  void Adopt(const std::shared_ptr<const acl::Users>& users);
  uint32_t ShareOf(const std::string& name) const;

  env::Executor& executor_;
  Account of_no_user_;
  Account* last_ = &of_no_user_;
  std::map<std::string, Account, std::less<>> accounts_;
  RateShares shares_;
  std::shared_ptr<const acl::Users> users_;
  bool has_rates_ = false;
};

}  // namespace norn::meter
