#pragma once
// The little XML and URL syntax that S3 and its token service need. Pure.

#include <string>
#include <string_view>
#include <vector>

namespace norn::net::store {

// Percent-encodes all but the unreserved characters of RFC 3986. UriEncodePath also keeps '/'.
std::string UriEncode(std::string_view text);
std::string UriEncodePath(std::string_view path);

// Returns the decoded text of each <tag>. Requires that these have neither attributes nor children.
std::vector<std::string> XmlTexts(std::string_view xml, std::string_view tag);
// Returns the first of them, or "".
std::string XmlText(std::string_view xml, std::string_view tag);

// Returns "403 AccessDenied: Access Denied." for an error reply: short, and on one line.
std::string DescribeS3Error(int status, std::string_view body);

// Tells whether a request that got this error reply may succeed when it is repeated unchanged.
bool IsTransientReply(int status, std::string_view body);

// Tells whether `text` can be the value of a header or a part of one: it is not empty, and has only visible ASCII.
bool IsHeaderWord(std::string_view text);

}  // namespace norn::net::store
