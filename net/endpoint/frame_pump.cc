#include "net/endpoint/frame_pump.h"

#include <new>

#include "engine/fiber/spawn.h"
#include "engine/fiber/wait_queue.h"

namespace norn::net::endpoint {
namespace {

constexpr size_t kPumpReadBytes = 64 * 1024;

void ReadLink(env::Executor& executor, env::Stream& connection, const PumpInput& input) {
  ByteBuffer bytes;
  bytes.Append(input.first);
  for (bool was_full = false;;) {
    std::string_view rest = bytes.view();
    if (!input.take(&rest)) return;
    bytes.Consume(bytes.size() - rest.size());
    if (was_full) executor.Yield();
    const std::span<char> room(bytes.Reserve(kPumpReadBytes), kPumpReadBytes);
    env::IoResult read = connection.Read(room, input.deadline());
    while (read.code == env::IoCode::kDeadline && input.is_patient())
      read = connection.Read(room, input.deadline());
    if (!read.ok()) return;
    bytes.Commit(read.bytes);
    was_full = read.bytes == kPumpReadBytes;
  }
}

}  // namespace

void Pump(env::Executor& executor, env::Stream& connection, Outbox& outbox,
          const PumpInput& input) {
  WaitQueue ended(executor);
  bool writes = true;
  try {
    SpawnFiber(executor, [&] {
      outbox.Run(connection);
      connection.Close();
      writes = false;
      ended.WakeAll();
    });
  } catch (const std::bad_alloc&) {
    writes = false;
  }
  if (writes) ReadLink(executor, connection, input);
  outbox.Stop();
  connection.Close();
  while (writes) ended.Wait(Instant::Never());
}

}  // namespace norn::net::endpoint
