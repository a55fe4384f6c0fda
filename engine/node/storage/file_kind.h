#pragma once
// Recognises snapshots and append-only files, so that a repair never cuts a file of another kind.

#include <cstddef>
#include <string>
#include <string_view>

namespace norn {

// The number of bytes that HasDataFormat needs from the start of a file.
inline constexpr size_t kFileHeadBytes = size_t{64} * 1024;

// Returns true if the file begins with a snapshot's header, or with a command after any annotations. A file named *.aof may also be
// empty, begin with the zeros that a crash leaves, or end within its first command.
bool HasDataFormat(std::string_view name, std::string_view head);

// Returns the name of the manifest for a part of an AOF, such as appendonly.aof.1.incr.aof, and "" for other names.
std::string ManifestNameOf(std::string_view name);

// Returns the name of the program that has compressed the file, such as "gzip", or "" if the file is not compressed.
std::string_view CompressorOf(std::string_view head);

}  // namespace norn
