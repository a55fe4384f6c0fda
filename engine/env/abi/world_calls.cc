#include "engine/env/abi/world_calls.h"

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/env/quiet_stream.h"

namespace norn::abi {
namespace {

// A task of the engine is handed on as it is.
static_assert(sizeof(Task) == sizeof(env::Task) &&
              offsetof(Task, run) == offsetof(env::Task, run) &&
              offsetof(Task, drop) == offsetof(env::Task, drop) &&
              offsetof(Task, next) == offsetof(env::Task, next));
static_assert(sizeof(env::SharedWord) == sizeof(uint64_t));

std::string_view ViewOf(Text text) { return {text.data, text.size}; }
void Put(TextSink sink, std::string_view text) { sink.put(sink.to, {text.data(), text.size()}); }

int32_t CodeOf(const absl::Status& status, TextSink why) {
  if (!status.ok()) Put(why, {status.message().data(), status.message().size()});
  return static_cast<int32_t>(status.code());
}

// Hands the object to the engine.
template <typename T>
int32_t Give(absl::StatusOr<std::unique_ptr<T>> made, void** to, TextSink why) {
  if (made.ok()) *to = made->release();
  return CodeOf(made.status(), why);
}

env::Env& EnvOf(void* self) { return *static_cast<env::Env*>(self); }
env::Stream& StreamOf(void* stream) { return *static_cast<env::Stream*>(stream); }
// The ABI has no Detach and Attach. A loaded engine may pass a new stream to another executor, so a stream belongs to the executor
// that reads or writes it.
env::Stream& AttachedStream(void* stream) {
  if (env::QuietStream* const quiet = env::QuietStream::Of(StreamOf(stream))) quiet->Attach();
  return StreamOf(stream);
}
env::Listener& ListenerOf(void* listener) { return *static_cast<env::Listener*>(listener); }
env::File& FileOf(void* file) { return *static_cast<env::File*>(file); }

int32_t ResultOf(env::IoResult result, uint64_t* bytes) {
  *bytes = result.bytes;
  return static_cast<int32_t>(result.code);
}

void AddExecutors(World& world) {
  world.executor_count = [](void* self) { return uint64_t{EnvOf(self).executor().Count()}; };
  world.executor_current = [](void* self) { return uint64_t{EnvOf(self).executor().Current()}; };
  world.post = [](void* self, uint64_t to, Task* task) {
    EnvOf(self).executor().Post(to, reinterpret_cast<env::Task*>(task));
  };
  world.spawn = [](void* self, void (*body)(void*), void (*drop)(void*), void* argument) {
    EnvOf(self).executor().Spawn(body, drop, argument);
  };
  world.fiber = [](void* self) { return EnvOf(self).executor().Self().fiber; };
  world.park = [](void* self, int64_t deadline_ns) {
    return static_cast<int32_t>(EnvOf(self).executor().Park(Instant{deadline_ns}));
  };
  world.wake = [](void* self, void* fiber) { EnvOf(self).executor().Wake({fiber}); };
  world.yield = [](void* self) { EnvOf(self).executor().Yield(); };
  world.compare_and_swap = [](void* self, uint64_t* word, uint64_t expected, uint64_t desired) {
    return EnvOf(self).executor().CompareAndSwap(reinterpret_cast<env::SharedWord*>(word), expected,
                                                 desired);
  };
}

void AddNetwork(World& world) {
  world.listen = [](void* self, Text address, const ListenOptions* options, void** listener,
                    TextSink why) {
    const env::ListenOptions wanted{.backlog = options->backlog,
                                    .unix_mode = options->unix_mode,
                                    .unix_group = std::string(ViewOf(options->unix_group)),
                                    .packet_mark = options->packet_mark};
    return Give(EnvOf(self).network().Listen(ViewOf(address), wanted), listener, why);
  };
  world.connect = [](void* self, Text address, int64_t deadline_ns, void** stream, TextSink why) {
    return Give(EnvOf(self).network().Connect(ViewOf(address), Instant{deadline_ns}), stream, why);
  };
  world.accept = [](void* listener, void** stream, TextSink why) {
    return Give(ListenerOf(listener).Accept(), stream, why);
  };
  world.listener_close = [](void* listener) { ListenerOf(listener).Close(); };
  world.listener_address = [](void* listener, TextSink to) {
    Put(to, ListenerOf(listener).LocalAddress());
  };
  world.listener_free = [](void* listener) { delete &ListenerOf(listener); };
  world.read = [](void* stream, char* to, uint64_t size, int64_t deadline_ns, uint64_t* bytes) {
    return ResultOf(AttachedStream(stream).Read({to, size}, Instant{deadline_ns}), bytes);
  };
  world.write = [](void* stream, const char* from, uint64_t size, int64_t deadline_ns,
                   uint64_t* bytes) {
    return ResultOf(AttachedStream(stream).Write({from, size}, Instant{deadline_ns}), bytes);
  };
  world.write_parts = [](void* stream, const Text* parts, uint64_t count, int64_t deadline_ns,
                         uint64_t* bytes) {
    std::vector<std::span<const char>> spans;
    for (uint64_t i = 0; i < count; ++i) spans.emplace_back(parts[i].data, parts[i].size);
    return ResultOf(AttachedStream(stream).WriteParts(spans, Instant{deadline_ns}), bytes);
  };
  world.shutdown_write = [](void* stream) { StreamOf(stream).ShutdownWrite(); };
  world.close = [](void* stream) { StreamOf(stream).Close(); };
  world.peer_address = [](void* stream, TextSink to) { Put(to, StreamOf(stream).PeerAddress()); };
  world.local_address = [](void* stream, TextSink to) { Put(to, StreamOf(stream).LocalAddress()); };
  world.set_keep_alive = [](void* stream, int32_t idle_s) {
    StreamOf(stream).SetKeepAlive({.idle_s = idle_s});
  };
  world.stream_number = [](void* stream) { return int32_t{StreamOf(stream).Number()}; };
  world.stream_free = [](void* stream) { delete &StreamOf(stream); };
}

void AddDisk(World& world) {
  world.open = [](void* self, Text path, int32_t mode, void** file, TextSink why) {
    return Give(EnvOf(self).disk().Open(ViewOf(path), env::OpenMode{static_cast<uint8_t>(mode)}),
                file, why);
  };
  world.rename = [](void* self, Text from, Text to, TextSink why) {
    return CodeOf(EnvOf(self).disk().Rename(ViewOf(from), ViewOf(to)), why);
  };
  world.remove = [](void* self, Text path, TextSink why) {
    return CodeOf(EnvOf(self).disk().Remove(ViewOf(path)), why);
  };
  world.make_dir = [](void* self, Text path, TextSink why) {
    return CodeOf(EnvOf(self).disk().MakeDir(ViewOf(path)), why);
  };
  world.sync_dir = [](void* self, Text path, TextSink why) {
    return CodeOf(EnvOf(self).disk().SyncDir(ViewOf(path)), why);
  };
  world.list = [](void* self, Text path, TextSink name, TextSink why) {
    const auto names = EnvOf(self).disk().List(ViewOf(path));
    if (!names.ok()) return CodeOf(names.status(), why);
    for (const std::string& found : *names) Put(name, found);
    return int32_t{0};
  };
  world.lock = [](void* self, Text path, TextSink why) {
    return CodeOf(EnvOf(self).disk().Lock(ViewOf(path)), why);
  };
  world.replace = [](void* self, Text path, Text data, TextSink why) {
    return CodeOf(EnvOf(self).disk().Replace(ViewOf(path), ViewOf(data)), why);
  };
  world.file_read = [](void* file, uint64_t offset, char* to, uint64_t size, uint64_t* bytes,
                       TextSink why) {
    const auto read = FileOf(file).Read(offset, {to, size});
    if (read.ok()) *bytes = *read;
    return CodeOf(read.status(), why);
  };
  world.file_write = [](void* file, uint64_t offset, Text data, TextSink why) {
    return CodeOf(FileOf(file).Write(offset, ViewOf(data)), why);
  };
  world.file_sync = [](void* file, TextSink why) { return CodeOf(FileOf(file).Sync(), why); };
  world.file_truncate = [](void* file, uint64_t size, TextSink why) {
    return CodeOf(FileOf(file).Truncate(size), why);
  };
  world.file_size = [](void* file, uint64_t* size, TextSink why) {
    const auto found = FileOf(file).Size();
    if (found.ok()) *size = *found;
    return CodeOf(found.status(), why);
  };
  world.file_free = [](void* file) { delete &FileOf(file); };
}

}  // namespace

World CallsOf(env::Env& env) {
  World world = {};
  world.self = &env;
  world.now_ns = [](void* self) { return EnvOf(self).clock().Now().ns; };
  world.wall_us = [](void* self) { return EnvOf(self).clock().Wall().us; };
  world.random = [](void* self) { return EnvOf(self).entropy().Next(); };
  AddExecutors(world);
  AddNetwork(world);
  AddDisk(world);
  world.log = [](void* self, int32_t level, Text line) {
    EnvOf(self).Log(env::LogLevel{static_cast<uint8_t>(level)}, ViewOf(line));
  };
  world.exit = [](void* self, int32_t code) { EnvOf(self).Exit(code); };
  world.stats = [](void* self, Stats* to) {
    const env::ProcessStats stats = EnvOf(self).Stats();
    *to = {stats.resident_bytes,     stats.allocated_bytes, stats.active_bytes,  stats.mapped_bytes,
           stats.total_memory_bytes, stats.cpu_user_us,     stats.cpu_system_us, stats.pid};
  };
  return world;
}

}  // namespace norn::abi
