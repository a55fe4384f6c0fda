#pragma once
// The transcripts, as README.md describes them.

#include <string_view>

namespace norn::scenarios::workloads {

std::string_view ValueTranscripts();
std::string_view ScriptTranscripts();
std::string_view SearchTranscripts();
std::string_view SeriesTranscripts();
std::string_view ServerTranscripts();
std::string_view ClusterTranscripts();
std::string_view RequestTranscripts();
std::string_view LeaseTranscripts();

}  // namespace norn::scenarios::workloads
