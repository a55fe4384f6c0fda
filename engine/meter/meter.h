#pragma once
// Meter: what the commands of one executor have cost each user, and when a user with a rate may go on.
//
// A command's cost is known only after it has run, so it is paid afterwards. Paying moves the user's due time, which all executors of
// a node share, by cost / rate. Commands run while that time is at most kRateBurst ahead (the generic cell rate algorithm).
//
// Belongs to one executor. Nothing here parks.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "engine/acl/users.h"
#include "engine/base/time.h"
#include "engine/env/executor.h"
#include "engine/fiber/wait_queue.h"
#include "engine/meter/usage.h"

namespace norn::meter {

inline constexpr Duration kRateBurst = Duration::Seconds(1);

struct Account {
  explicit Account(env::Executor& executor) : line(executor) {}

  acl::UserRef user;  // as it was last seen; keeps its address from being used again
  Usage usage;
  uint64_t paid_parts = 0;  // of `usage`
  uint32_t share = kWholeRate;
  // The first client that waits for the rate looks at the clock. The others wait in `line`.
  uint32_t waiters = 0;
  bool has_first = false;
  WaitQueue line;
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
