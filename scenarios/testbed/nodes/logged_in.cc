#include "scenarios/testbed/nodes/logged_in.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "net/wire/resp_client.h"
#include "scenarios/testbed/nodes/wrapped_env.h"

namespace norn::scenarios {
namespace {

class LoginEnv final : public WrappedEnv {
 public:
  LoginEnv(env::Env& plain, const std::string& password)
      : WrappedEnv(plain),
        login_(fmt::format("*2\r\n$4\r\nAUTH\r\n${}\r\n{}\r\n", password.size(), password)) {}

 private:
  absl::StatusOr<std::unique_ptr<env::Listener>> Listen(
      std::string_view address, const env::ListenOptions& options) override {
    return plain_.network().Listen(address, options);
  }

  // A wrong password shows in the replies to what follows.
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address,
                                                       Instant deadline) override {
    auto stream = plain_.network().Connect(address, deadline);
    if (!stream.ok()) return stream;
    net::RespClient client(*std::move(stream));
    if (client.Send(login_, deadline) && client.Read(deadline)) return client.TakeStream();
    return absl::UnavailableError("no reply to AUTH");
  }

  const std::string login_;
};

}  // namespace

std::function<void(env::Env&)> LoggedIn(const std::string& password,
                                        std::function<void(env::Env&)> body) {
  if (password.empty()) return body;
  return [password, body = std::move(body)](env::Env& plain) {
    LoginEnv env(plain, password);
    body(env);
  };
}

}  // namespace norn::scenarios
