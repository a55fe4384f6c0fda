#pragma once
// Packed values as JSON text. Walks with a stack of its own.

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/base/request_budget.h"
#include "engine/families/json/far_value.h"
#include "engine/families/json/key_table.h"

namespace norn::json {

// What stands between the parts; nothing: the shortest text.
struct Format {
  std::string_view indent = {};   // in front of each line, once a level
  std::string_view newline = {};  // behind each item and each bracket that opens
  std::string_view space = {};    // behind a colon
  // Pays for one text, which is cut short once it has refused. Null: none.
  RequestBudget* budget = nullptr;

  bool IsShortest() const { return indent.empty() && newline.empty() && space.empty(); }
};

// Returns whether the format's budget grants the text and so many bytes more.
bool MayGrow(const Format& format, const std::string& text, size_t more = 0);

// Appends. `level`: of the line on which the value begins.
void Print(Value value, const KeyTable& keys, const Format& format, std::string* out,
           size_t level = 0);
// Gives the shortest text to `take` in parts of about `part_bytes`. `take` may park or throw.
void PrintInParts(Value value, const KeyTable& keys, size_t part_bytes,
                  absl::FunctionRef<void(std::string_view part)> take);
// The fewest digits that read back as the number, as valkey-json lays them out: 2.0, 1e-7. Requires it to be finite.
void PrintDouble(double value, std::string* out);
void PrintString(std::string_view text, std::string* out);
void PrintLineEnd(const Format& format, size_t level, std::string* out);

}  // namespace norn::json
