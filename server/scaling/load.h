#pragma once
// The load of scaling_bench and of its model: pipelines, their keys, and clients without sockets.

#include <array>
#include <string>
#include <string_view>
#include <vector>
#include "engine/exec/dispatcher.h"
#include "engine/node/node.h"
#include "net/wire/resp_parser.h"

namespace norn::server {

inline constexpr size_t kClientsPerThread = 32;
inline constexpr size_t kPipeline = 16;  // operations

using Command = std::vector<std::string_view>;
std::string Encode(const std::vector<Command>& commands, size_t times = 1);

struct Row {
  std::string_view name;
  std::string pipeline;
  // For the model, of one operation.
  double held_share = 0;  // of its time, under tokens
  int commands = 1;       // as total_commands_processed counts them
  int keys = 1;
};
std::vector<Row> Rows();

using Digits = std::array<char, 8>;
// A long sequence of keys, drawn in advance. Key 0 is the most frequent.
using KeySequence = std::vector<Digits>;
// By Zipf's law; exponent 0 is uniform.
KeySequence DrawKeys(size_t keys, double exponent, size_t draws);

// A row's pipeline with ever new keys.
class Requests {
 public:
  // `at`: where it starts in `keys`, which outlive it.
  Requests(const Row& row, const KeySequence& keys, size_t at);
  std::string_view Next();

 private:
  std::string text_;
  std::vector<size_t> places_;
  const KeySequence& keys_;
  size_t at_;
};

// Does for one client what a connection does, except for the socket. It belongs to the executor that creates it.
class Client final : private ReplySink {
 public:
  explicit Client(Node& node);

  // Parks. The replies are valid until the next call.
  std::string_view Run(std::string_view requests);
  // Loads the rows' scripts, and sets the first `keys` keys.
  void Fill(size_t keys);
  Session& session() { return session_; }

 private:
  bool Drain() override { return true; }

  Node& node_;
  Dispatcher dispatcher_;
  Session session_;
  net::RespParser parser_;
  net::CommandBatch batch_;
  std::vector<RawCommand> commands_;
  ByteBuffer replies_;
};

// Returns how often fibers have parked for tokens and the script lock. Requires: no other thread runs commands.
uint64_t ParksOf(Node& node);

// Listens only on the Unix socket `dir`/socket.
config::Config ConfigFor(uint32_t threads, const std::string& dir, bool logs);

}  // namespace norn::server
