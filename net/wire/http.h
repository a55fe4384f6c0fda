#pragma once
// The head of an HTTP/1 request, a body in chunks, and a response. Pure.

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace norn::net {

// Returns the value of a header among the lines of a head, or "". `name` is in lower case.
std::string_view HttpHeader(std::string_view lines, std::string_view name);

// Returns nullopt if a '%' is not followed by two hexadecimal digits.
std::optional<std::string> PercentDecoded(std::string_view text);

// Views of the bytes before the empty line.
struct HttpRequest {
  static std::optional<HttpRequest> Parse(std::string_view head);

  std::string_view Header(std::string_view name) const { return HttpHeader(headers, name); }
  // Returns the decoded value of a parameter of the query, or "". One with a stray '%' keeps its escapes.
  std::string Parameter(std::string_view name) const;
  // Returns the name of the first parameter that is none of these.
  std::optional<std::string_view> OtherParameter(
      std::initializer_list<std::string_view> known) const;

  struct Login {
    std::string user;
    std::string password;
  };
  // Returns what basic authentication (RFC 7617) has sent.
  std::optional<Login> BasicLogin() const;

  // Returns whether a browser says that a script or a form of some page has sent it.
  bool IsFromPage() const;
  // Returns whether a browser has sent it to a host name. A page whose name now points here (DNS rebinding) has this server's
  // origin, and its GET shows no other sign.
  bool IsFromBrowserByName() const;

  std::string_view method;
  std::string_view path;
  std::string_view query;
  std::string_view headers;
  bool is_1_0 = false;  // knows neither chunks nor 100 Continue
};

// Decodes a body in the chunked coding (RFC 9112, 7.1) as it arrives. Skips extensions and trailers.
class ChunkDecoder {
 public:
  enum class Result : uint8_t { kMore, kDone, kMalformed };

  // Appends the data in `bytes` to `*body`. Requires that the last result was kMore.
  Result Feed(std::string_view bytes, std::string* body);

 private:
  enum class Part : uint8_t { kSize, kDataEnd, kTrailer };

  Result TakeLine(std::string_view line);

  Part part_ = Part::kSize;
  uint64_t data_left_ = 0;
  std::string line_;
};

struct HttpResponse {
  // How the client finds the end of the body.
  enum class Framing : uint8_t { kLength, kChunks, kClose };

  // Returns the bytes before the body. They announce that the connection closes.
  std::string Head(Framing framing = Framing::kLength) const;

  int status = 200;
  std::string_view type = "text/plain; charset=utf-8";
  std::string body = {};
  std::string_view more_headers = {};  // each with its CR LF
};

}  // namespace norn::net
