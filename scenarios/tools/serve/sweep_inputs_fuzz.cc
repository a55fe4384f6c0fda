// Any bytes as a file of accepted findings, as a key, and as a program's output. The finding that they make can be accepted.

#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/base/check.h"
#include "engine/base/plain_text.h"
#include "scenarios/tools/serve/accepted_findings.h"
#include "scenarios/tools/serve/program_error.h"
#include "scenarios/tools/serve/sweep_plan.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::scenarios::suite;
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  ParseAcceptedFindings(bytes).IgnoreError();

  const ProgramError error = ReadProgramError(bytes, 1, "");
  CHECK(error.name.size() <= ProgramError::kNameBytesMax);
  CHECK(error.excerpt.size() <= ProgramError::kExcerptBytesMax);
  CHECK(norn::IsUtf8(error.excerpt));
  CHECK(error.failed_test.size() <= ProgramError::kFailedTestBytesMax);
  CHECK(norn::IsUtf8(error.failed_test));
  CHECK(error.excerpt.find(error.ShortExcerpt(2, 2)) != std::string::npos);

  const norn::scenarios::SentCommand first[] = {{"", "set", bytes.substr(size / 2)}};
  const norn::scenarios::SentCommand second[] = {{"", bytes.substr(0, 3), bytes}};
  const FindingKey key{"outage", CommandPatterns(first, second).Of(second[0]), error.name};
  const auto read = ParseAcceptedFindings(key.Text());
  CHECK(read.ok());
  CHECK(read->at(0).Accepts(key));
  return 0;
}
