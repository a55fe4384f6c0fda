#pragma once
// SimulatedS3: one bucket behind HTTP, with a token service on the same port. It checks signatures, body hashes and the life of tokens.
//
// While `troubled`, it misbehaves as real stores do. No fault of the scenario strikes its machine.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "engine/base/prng.h"
#include "engine/env/env.h"
#include "net/wire/http.h"

namespace norn::scenarios::workloads {

inline constexpr std::string_view kS3Ip = "10.9.0.1";
// Keys that never expire. Those of the token service have the same secret.
inline constexpr std::string_view kS3OperatorKey = "operator";
inline constexpr std::string_view kS3Secret = "secret";

class SimulatedS3 : public std::enable_shared_from_this<SimulatedS3> {
 public:
  using Objects = std::map<std::string, std::shared_ptr<const std::string>>;

  explicit SimulatedS3(Prng prng);

  // The first fiber of its machine.
  void Serve(env::Env& env);

  // By their keys in the bucket.
  const Objects& objects() const { return objects_; }
  void Lose(const std::string& key) { objects_.erase(key); }
  void EndTrouble() { troubled_ = false; }

 private:
  struct Reply {
    int status = 200;
    std::string body = {};
  };

  void ServeConnection(env::Env& env, env::Stream& stream);
  // Returns whether the connection goes on.
  bool Exchange(env::Env& env, env::Stream& stream, const net::HttpRequest& request,
                std::string body);
  Reply Answer(env::Env& env, const net::HttpRequest& request, std::string body);
  Reply IssueKeys(env::Env& env, std::string_view form);
  Reply Authenticate(env::Env& env, const net::HttpRequest& request, std::string_view body);
  Reply List(const net::HttpRequest& request) const;
  bool Happens(uint64_t one_in) { return troubled_ && prng_.OneIn(one_in); }

  Prng prng_;
  const size_t page_keys_;
  bool troubled_ = true;
  Instant down_until_ = Instant::Past();
  Objects objects_;
  std::map<std::string, Instant> key_expiries_;
};

}  // namespace norn::scenarios::workloads
