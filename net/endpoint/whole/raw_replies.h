#pragma once
// Looks into the replies of other nodes. Elements are passed on as they came, since RESP2 and RESP3 differ in their shapes.
//
// Pure. Each function returns nullopt for a reply of another kind, and its views lie in the reply.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace norn::net::endpoint {

inline constexpr std::string_view kUnexpectedReply = "ERR A node sent an unexpected reply";

// Of an array or a set; of a map, its keys and values in turn.
std::optional<std::vector<std::string_view>> ElementsOfReply(std::string_view reply);
// Of a bulk string, or of a verbatim one without its format.
std::optional<std::string_view> StringOfReply(std::string_view reply);
std::optional<int64_t> IntegerOfReply(std::string_view reply);
// Without its dash.
std::optional<std::string_view> ErrorOfReply(std::string_view reply);
// Returns the element after `name`, in a map or in the array that RESP2 makes of it.
std::optional<std::string_view> FieldOfReply(std::string_view reply, std::string_view name);

}  // namespace norn::net::endpoint
