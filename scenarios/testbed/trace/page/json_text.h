#pragma once
// The JSON and HTML writers, under their short names.

#include "net/wire/json_text.h"

namespace norn::scenarios {

using net::HtmlText;
using net::JsonArray;
using net::JsonFixed;
using net::JsonMembers;
using net::JsonObject;
using net::JsonText;

}  // namespace norn::scenarios
