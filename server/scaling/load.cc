#include "server/scaling/load.h"

#include <fmt/format.h>
#include <algorithm>
#include <cmath>
#include <cstring>
#include <map>
#include <span>
#include <utility>
#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/config/file.h"
#include "engine/script/script.h"

namespace norn::server {
namespace {

constexpr std::string_view kKey = "key:########";  // a client replaces the digits
constexpr std::string_view kValue = "0123456789abcdef";
constexpr std::string_view kDeclaredScript =
    "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) return old";
constexpr std::string_view kUndeclaredScript =
    "local old = redis.call('GET', ARGV[2]) redis.call('SET', ARGV[2], ARGV[1]) return old";

}  // namespace

std::string Encode(const std::vector<Command>& commands, size_t times) {
  ByteBuffer out;
  for (size_t i = 0; i < times; ++i) {
    for (const Command& command : commands) AppendCommand(&out, command);
  }
  return std::string(out.view());
}

std::vector<Row> Rows() {
  constexpr size_t kMgetKeys = 10;
  Command mget(1 + kMgetKeys, kKey);
  mget[0] = "MGET";
  const Command set = {"SET", kKey, kValue};
  const ScriptSha declared = ShaOf(kDeclaredScript);
  const ScriptSha undeclared = ShaOf(kUndeclaredScript);
  return {
      {"get", Encode({{"GET", kKey}}, kPipeline), 0.7},
      {"set", Encode({set}, kPipeline), 0.7},
      {"mix", Encode({{"GET", kKey}}, kPipeline - 1) + Encode({set}), 0.7},
      {"counter", Encode({{"INCR", "counter"}}, kPipeline), 0.6},
      {"mget", Encode({mget}, kPipeline), 0.65, 1, kMgetKeys},
      {"multi", Encode({{"MULTI"}, set, set, {"EXEC"}}, kPipeline), 0.9, 4},
      {"script", Encode({{"EVALSHA", View(declared), "1", kKey, kValue}}, kPipeline), 0.85, 3},
      {"undeclared", Encode({{"EVALSHA", View(undeclared), "0", kValue, kKey}}, kPipeline), 0.85,
       3},
  };
}

KeySequence DrawKeys(size_t keys, double exponent, size_t draws) {
  std::vector<double> cumulative(keys);
  double sum = 0;
  for (size_t i = 0; i < keys; ++i) {
    sum += std::pow(static_cast<double>(i + 1), -exponent);
    cumulative[i] = sum;
  }
  Prng prng(1);
  KeySequence drawn(draws);
  for (Digits& key : drawn) {
    const auto at = std::ranges::lower_bound(cumulative, prng.Unit() * sum);
    fmt::format_to_n(key.data(), key.size(), "{:08}", at - cumulative.begin());
  }
  return drawn;
}

Requests::Requests(const Row& row, const KeySequence& keys, size_t at)
    : text_(row.pipeline), keys_(keys), at_(at) {
  for (size_t i = text_.find(kKey); i != std::string::npos; i = text_.find(kKey, i + 1))
    places_.push_back(i + kKey.size() - sizeof(Digits));
}

std::string_view Requests::Next() {
  if (at_ + places_.size() > keys_.size()) at_ = 0;
  for (const size_t place : places_)
    std::memcpy(&text_[place], keys_[at_++].data(), sizeof(Digits));
  return text_;
}

Client::Client(Node& node)
    : node_(node), dispatcher_(node.state(static_cast<uint32_t>(node.env().executor().Current()))) {
  session_.LogIn(nullptr);
  session_.executor = static_cast<uint32_t>(node.env().executor().Current());
}

std::string_view Client::Run(std::string_view requests) {
  batch_.Clear();
  size_t consumed = 0;
  parser_.Parse(requests, {}, SIZE_MAX, batch_, &consumed);
  CHECK(consumed == requests.size());
  commands_.clear();
  for (const net::ParsedCommand& parsed : batch_.commands) {
    commands_.push_back(
        {&batch_.words[parsed.first_word], parsed.word_count, parsed.request_bytes});
  }
  replies_.Clear();
  ReplyWriter reply(replies_, session_.resp);
  dispatcher_.Run(commands_, session_, reply, *this);
  CHECK_MSG(dispatcher_.errors() == 0, std::string(replies_.view()));
  if (std::exchange(session_.wrote, false)) node_.AwaitAnswerableInBatch(session_);
  return replies_.view();
}

void Client::Fill(size_t keys) {
  constexpr size_t kKeysAtOnce = 500;
  Run(Encode({{"SCRIPT", "LOAD", kDeclaredScript}, {"SCRIPT", "LOAD", kUndeclaredScript}}));
  ByteBuffer requests;
  for (size_t key = 0; key < keys; ++key) {
    AppendCommand(&requests, Command{"SET", fmt::format("key:{:08}", key), kValue});
    if ((key + 1) % kKeysAtOnce != 0 && key + 1 != keys) continue;
    Run(requests.view());
    requests.Clear();
    node_.env().executor().Yield();
  }
}

uint64_t ParksOf(Node& node) {
  const std::span shards(node.state(0).partitions, node.shard_count());
  uint64_t parks = shards[0]->script_lock()->mutex().waits().count;
  for (Partition* const shard : shards) parks += shard->lock().waits().count;
  return parks;
}

config::Config ConfigFor(uint32_t threads, const std::string& dir, bool logs) {
  const std::map<std::string, std::string> options = {
      {"threads", std::to_string(threads)},
      {"port", "0"},
      {"unixsocket", dir + "/socket"},
      {"dir", dir},
      {"save", ""},
      {"appendonly", logs ? "yes" : "no"},
      {"auto-aof-rewrite-percentage", "0"},
      {"repl-timeout", "3600"},  // the replica acknowledges nothing
  };
  std::vector<std::string> args;
  for (const auto& [name, value] : options) args.insert(args.end(), {"--" + name, value});
  auto config = config::Load(config::ParseCommandLine(args), "",
                             {.read_file = {}, .glob = {}, .working_dir = dir});
  CHECK_MSG(config.ok(), std::string(MessageOf(config.status())));
  return *std::move(config);
}

}  // namespace norn::server
