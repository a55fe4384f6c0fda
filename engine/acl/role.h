#pragma once
// A role: named selectors that users share. It has no password and no roles of its own, and only adds to what a user may do.

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/acl/selector.h"

namespace norn::acl {

// Returns why files or a `role=` rule could not hold the name; empty: they can.
std::string_view WhyNoRoleName(std::string_view name);

class Role {
 public:
  // Allows nothing but what acl-pubsub-default says.
  Role(std::string name, const Rulebook& book)
      : name_(std::move(name)), selectors_{Selector(book)} {}

  // One rule, all or nothing.
  RuleError Apply(std::string_view rule, const Rulebook& book);

  const std::string& name() const { return name_; }
  // Never empty; the first has the rules that are not in parentheses.
  std::span<const Selector> selectors() const { return selectors_; }

  // In normal form.
  std::string Rules() const;
  // A line of ACL LIST, of an aclfile and of a config file.
  std::string Line() const { return "role " + name_ + ' ' + Rules(); }

 private:
  std::string name_;
  std::vector<Selector> selectors_;
};

}  // namespace norn::acl
