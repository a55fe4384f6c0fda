#pragma once
// A glob of a rule, with a short cut for what most rules have: one name, or all that begin alike ("app:*").

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "engine/base/glob.h"
#include "engine/base/pattern_slot.h"

namespace norn::acl {

class Pattern {
 public:
  explicit Pattern(std::string_view text) : text_(text) {
    const size_t special = LiteralPrefixOf(text).size();
    if (special == text.size()) {
      kind_ = Kind::kName;
    } else if (special + 1 == text.size() && text.back() == '*') {
      kind_ = Kind::kBeginning;
    }
  }

  const std::string& text() const { return text_; }
  bool Matches(std::string_view name) const {
    if (kind_ == Kind::kBeginning) {
      const size_t fixed = text_.size() - 1;
      return name.size() >= fixed && std::memcmp(name.data(), text_.data(), fixed) == 0;
    }
    return kind_ == Kind::kName ? name == text_ : GlobMatch(text_, name);
  }

 private:
  enum class Kind : uint8_t { kGlob, kName, kBeginning };

  std::string text_;
  Kind kind_ = Kind::kGlob;
};

}  // namespace norn::acl
