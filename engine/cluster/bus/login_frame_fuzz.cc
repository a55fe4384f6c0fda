// Any bytes as a frame of a login: refused, or written back as they came.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/check.h"
#include "engine/cluster/bus/login_frame.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::cluster;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  std::string framed = std::string(kLoginSignature).append(bytes);
  framed.resize(kLoginFrameBytes, '-');
  for (const std::string_view tried : {bytes, std::string_view(framed)}) {
    const std::optional<LoginFrame> frame = DecodeLoginFrame(tried);
    if (frame) CHECK(EncodeLoginFrame(*frame) == tried);
  }
  return 0;
}
