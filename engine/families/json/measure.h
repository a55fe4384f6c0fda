#pragma once
// What can be asked of packed values as a whole. Each walks with a stack of its own.

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/families/json/document.h"

namespace norn::json {

// Of containers within one another; 0 for other values.
size_t DepthOf(Value value);
// Steps from it to the value that is farthest away.
size_t PathDepthOf(Value value);
// Values in it, at any depth; itself counts unless it is a container.
size_t CountFields(Value value);
// What it takes: its bytes here, and what it keeps elsewhere.
size_t BytesOf(Value value);
// 1 and 1.0 are equal, and so are objects whose members stand in another order. Of one document.
bool AreEqual(Value a, Value b);

// The path that leads to `place` and nowhere else: $["name"][3]. Requires a container around the last step.
std::string PlaceText(const Document& document, const Place& place);
// The same for the member `name` of the object at that place, which need not have it.
std::string MemberText(const Document& document, const Place& object, std::string_view name);

}  // namespace norn::json
