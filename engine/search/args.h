#pragma once
// Args: a cursor over the arguments of a command, with the errors of the search commands.

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/arg_cursor.h"
#include "engine/command/inexact_arguments.h"

namespace norn::search {

class Args : public ArgCursor {
 public:
  explicit Args(std::span<const std::string_view> args) : ArgCursor(args), all_(args) {}

  // Fails because the next argument is not understood.
  void FailUnknown();

  // Each consumes a value; `what` names it in the error.
  std::string_view Text(std::string_view what);
  int64_t Integer(std::string_view what, int64_t min, int64_t max);
  double Number(std::string_view what);
  // Consumes a count and that many arguments.
  std::span<const std::string_view> Counted(std::string_view what);
  // Takes over the error and the inexact arguments of a cursor that read a part of these arguments.
  void Merge(const Args& part);

  // Accept, for a keyword that is not carried out as written.
  bool AcceptInexact(std::string_view keyword, Inexact why);
  InexactSet& inexact() { return inexact_; }

  // Other nodes and stored files get the arguments in a portable form, which every release reads alike.
  size_t position() const { return all_.size() - left(); }
  // Gives those from position `begin` up to `end` another form. Requires that no two calls overlap.
  void Rewrite(size_t begin, size_t end, std::vector<std::string> form);
  bool is_rewritten() const { return !rewritten_.empty(); }
  std::vector<std::string> Portable() const;

 private:
  struct Rewritten {
    size_t end;
    std::vector<std::string> form;
  };

  std::span<const std::string_view> all_;
  InexactSet inexact_;
  std::map<size_t, Rewritten> rewritten_;  // by their first position
};

// Returns a client's text in quotes for an error message, shortened if it is long.
std::string Quoted(std::string_view text);

}  // namespace norn::search
