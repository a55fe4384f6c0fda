#pragma once
// The drills. Each plays `site.settings().rounds` rounds on nodes that serve, and returns when all passed.

#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

void LongReads(Site& site);
void BigValues(Site& site);
void BigSlots(Site& site);
void FirstAndLastSlots(Site& site);
void Propagation(Site& site);
void Contention(Site& site);
void UndeclaredKeys(Site& site);
void Memory(Site& site);
void MemoryBudget(Site& site);
void Housekeeping(Site& site);
void Caches(Site& site);
void Subscribers(Site& site);
void Functions(Site& site);
void Scans(Site& site);
void Edits(Site& site);
void DamagedFiles(Site& site);
void Connections(Site& site);
void MovingClients(Site& site);
void Users(Site& site);
void Certificates(Site& site);
void Refusals(Site& site);
void ClusterOptions(Site& site);
void SharedState(Site& site);
void Metering(Site& site);
void TypedSlots(Site& site);
void Addresses(Site& site);
void Seeds(Site& site);
void WitnessVotes(Site& site);
void EmptyPrimaries(Site& site);
void LogSwitches(Site& site);
void DataTranscripts(Site& site);
void ServerSessions(Site& site);
void ClusterSessions(Site& site);
void SyncWindows(Site& site);
void SyncChanges(Site& site);
void SyncMassLoss(Site& site);
void SyncMinimum(Site& site);
void SyncOldNodes(Site& site);
void SyncForced(Site& site);
void SyncVoters(Site& site);
void SyncExpiry(Site& site);
void SyncCleanSlots(Site& site);
void SyncOff(Site& site);
void SearchUpgrade(Site& site);
void SearchCluster(Site& site);
void SearchDefinitions(Site& site);
void SearchFailover(Site& site);
void SearchGraph(Site& site);
void SearchQueries(Site& site);
void SearchLongQueries(Site& site);
void SeriesCluster(Site& site);
void SeriesQueries(Site& site);
void Script(Site& site);

}  // namespace norn::scenarios::workloads
