#include "scenarios/testbed/workloads/transcripts/transcript_texts.h"

namespace norn::scenarios::workloads {

std::string_view ValueTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/values.inc"
      ;
}

std::string_view ScriptTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/scripts.inc"
      ;
}

std::string_view SearchTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/search.inc"
      ;
}

std::string_view SeriesTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/series.inc"
      ;
}

std::string_view ServerTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/server.inc"
      ;
}

std::string_view ClusterTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/cluster.inc"
      ;
}

std::string_view RequestTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/requests.inc"
      ;
}

std::string_view LeaseTranscripts() {
  return
#include "scenarios/testbed/workloads/transcripts/leases.inc"
      ;
}

}  // namespace norn::scenarios::workloads
