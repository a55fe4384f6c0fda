#pragma once
// The part of the watcher `channels` that checks expiry: under planned steps, a subscriber at an endpoint hears once of each key and each
// hash field that expires, wherever its slot is at that moment.

#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {

// Requires keyspace notifications of all kinds. Returns at the first step that is not planned.
void CheckExpiryEvents(Stage& stage, const Door& door);

}  // namespace norn::scenarios::workloads
