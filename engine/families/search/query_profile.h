#pragma once
// QueryProfile: what FT.PROFILE tells of a query, around that query's own reply. The figures are those of the node that was asked.

#include <cstddef>
#include <string>

#include "engine/command/command.h"
#include "engine/search/query.h"

namespace norn::search {

class QueryProfile {
 public:
  // With null, no call has an effect.
  explicit QueryProfile(CommandContext* c);

  // Notes a query of the command, which is parsed now.
  void NoteParsed(const Query& query, const Definition& definition);
  // Begins the reply. That of the query follows.
  void BeginReply(size_t results, size_t steps, std::string_view warning);
  // Completes the reply if it was begun.
  void EndReply();

 private:
  Instant Now() const;
  void ReplyFigures();

  CommandContext* const c_;
  Instant began_at_ = Instant::Past();
  Instant parsed_at_ = Instant::Past();
  Instant found_at_ = Instant::Past();
  bool is_replying_ = false;
  std::string plan_;
  std::string warning_;
  size_t results_ = 0;
  size_t steps_ = 0;
};

}  // namespace norn::search
