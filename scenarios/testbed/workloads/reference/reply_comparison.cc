#include "scenarios/testbed/workloads/reference/reply_comparison.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "scenarios/testbed/checkers/error_judge.h"

namespace norn::scenarios::workloads {
namespace {

// EXECABORT and the errors of scripts name their cause after other words.
bool NamesRefusal(const net::Reply& reply) {
  if (std::ranges::any_of(reply.elements, NamesRefusal)) return true;
  if (!reply.IsError()) return false;
  const std::vector<std::string> words = absl::StrSplit(reply.text, ' ');
  return std::ranges::any_of(
      words, [](std::string_view word) { return word == "UNCOMMITTED" || IsRefusalCode(word); });
}

void CollectParts(const net::Reply& reply, std::vector<std::string>* parts) {
  constexpr std::string_view kMarks = "+-:$_!*%~>#,(=";  // by ReplyType
  const char mark = kMarks[static_cast<size_t>(reply.type)];
  parts->push_back(reply.elements.empty() ? mark + reply.text
                                          : fmt::format("{}{}", mark, reply.elements.size()));
  for (const net::Reply& element : reply.elements) CollectParts(element, parts);
}

}  // namespace

RequestOutcome OutcomeOfRequest(std::span<const net::Reply> replies) {
  if (std::ranges::none_of(replies, NamesRefusal)) return RequestOutcome::kAnswered;
  const net::Reply& last = replies.back();
  // A script may have written before it was refused.
  const bool not_run = last.IsError() && ErrorCode(last.text) != "UNCOMMITTED" &&
                       last.text.find("script") == std::string::npos;
  return not_run ? RequestOutcome::kNotRun : RequestOutcome::kUnknown;
}

std::string ComparableText(const net::Reply& reply, bool unordered) {
  std::vector<std::string> parts;
  CollectParts(reply, &parts);
  if (unordered) std::ranges::sort(parts);
  return fmt::format("{}", fmt::join(parts, " "));
}

}  // namespace norn::scenarios::workloads
