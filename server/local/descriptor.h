#pragma once
// A file descriptor that is closed with its owner.

#include <unistd.h>

#include <cerrno>
#include <string_view>
#include <utility>

#include "server/env/errno_status.h"

namespace norn::server::local {

class Descriptor {
 public:
  Descriptor() = default;
  // `fd` may be -1.
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Descriptor() {
    if (is_open()) ::close(fd_);
  }

  bool is_open() const { return fd_ >= 0; }
  int fd() const { return fd_; }

 private:
  int fd_ = -1;
};

// `name` is for the error. Blocks.
inline absl::Status WriteWhole(const Descriptor& file, std::string_view bytes,
                               std::string_view name) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file.fd(), bytes.data(), bytes.size());
    if (written < 0) return ErrnoStatus(errno, name);
    bytes.remove_prefix(static_cast<size_t>(written));
  }
  return absl::OkStatus();
}

}  // namespace norn::server::local
