// Fuzzes the Sentinel port: every command gets a complete reply, and any text for an upstream is rejected or survives a
// round trip.

#include "engine/base/check.h"
#include "net/replication/upstream_record.h"
#include "net/services/sentinel/fake_sentinel_host.h"
#include "net/services/sentinel/sentinel_session.h"
#include "net/wire/resp_parser.h"

#include <cstddef>
#include <cstdint>

namespace {

class FuzzedHost final : public norn::net::FakeSentinelHost {
 public:
  norn::net::SentinelView View(const norn::net::SentinelAudience&) override {
    norn::net::SentinelView view;
    view.name = "m";
    view.hears_majority = true;
    view.primary.emplace();
    view.replicas.resize(1);
    return view;
  }
  std::string_view Password() override { return {}; }
  std::string_view PreviousPassword() override { return {}; }
  const norn::acl::Users& Users() override { return users_; }
  bool MayLackUsers() override { return false; }
  std::string Failover() override { return {}; }

 private:
  norn::acl::Users users_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::net;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto server = ParseUpstream(bytes); server && !server->host.empty()) {
    CHECK(ParseUpstream(server->host + " " + std::to_string(server->port)) == server);
  }
  if (const auto record = UpstreamRecord::Parse(bytes)) {
    CHECK(UpstreamRecord::Parse(record->FileText()) == record);
  }
  FuzzedHost host;
  SentinelSession session(host, {}, 1);
  CommandBatch batch;
  size_t consumed = 0;
  RespParser().Parse(bytes, {}, SIZE_MAX, batch, &consumed);
  for (const ParsedCommand& command : batch.commands) {
    norn::ByteBuffer out;
    session.Run({&batch.words[command.first_word], command.word_count}, out);
    CHECK(session.ended() || out.view().ends_with("\r\n"));
  }
  return 0;
}
