#pragma once
// What `norn-sim explore` counts: stories, excuses, and failures by their kind; and the list of known ones.

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/run/runner.h"

namespace norn::scenarios {

// How one story ended, as a worker process tells it.
struct StoryOutcome {
  std::string check;  // "": it passed
  std::string message;
  ScriptCounts counts = {};
  std::string diagnosis = {};           // diagnosis.h
  std::vector<std::string> marks = {};  // those of cover.h that it has reached

  static StoryOutcome Of(const RunResult& result);
  std::string Encode() const;
  static StoryOutcome Decode(std::string_view text);
  // The check, and the word before the colon with which the drill's messages begin: "replies_true/lost".
  std::string Kind() const;
  bool operator==(const StoryOutcome&) const = default;
};

// A failure that is understood and not yet mended: a scenario file, as explore writes it, whose description is its kind.
// A story has the same failure if it fails in that way, and has each of those steps, at whatever time and node.
struct KnownFinding {
  std::string name;
  std::string kind;
  std::vector<std::string> steps;  // as StepShape has them

  static KnownFinding Of(const Scenario& scenario);
  bool Explains(const Scenario& story, const StoryOutcome& outcome) const;
};

// A step without its numbers and times: "send CLUSTER FORGET".
std::string StepShape(std::string_view line);

}  // namespace norn::scenarios
