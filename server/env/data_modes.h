#pragma once
// The modes of the files and directories that norn creates, less the umask. The group may read, so that a backup agent or a log shipper
// needs no root. Other users may do nothing.

#include <sys/types.h>

namespace norn::server {

inline constexpr mode_t kDataFileMode = 0640;
inline constexpr mode_t kDataDirMode = 0750;

}  // namespace norn::server
