#pragma once
// What can be asked of packed values as a whole. Each walks with a stack of its own.

#include <cstddef>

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

}  // namespace norn::json
