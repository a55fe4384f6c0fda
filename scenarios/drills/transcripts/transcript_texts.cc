#include "scenarios/drills/transcripts/transcript_texts.h"

namespace norn::scenarios::drills {

std::string_view ValueTranscripts() {
  return
#include "scenarios/drills/transcripts/values.inc"
      ;
}

std::string_view ScriptTranscripts() {
  return
#include "scenarios/drills/transcripts/scripts.inc"
      ;
}

std::string_view SearchTranscripts() {
  return
#include "scenarios/drills/transcripts/search.inc"
      ;
}

std::string_view SeriesTranscripts() {
  return
#include "scenarios/drills/transcripts/series.inc"
      ;
}

std::string_view ServerTranscripts() {
  return
#include "scenarios/drills/transcripts/server.inc"
      ;
}

std::string_view ClusterTranscripts() {
  return
#include "scenarios/drills/transcripts/cluster.inc"
      ;
}

}  // namespace norn::scenarios::drills
