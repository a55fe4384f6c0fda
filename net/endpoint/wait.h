#pragma once
// WAIT and WAITAOF at an endpoint: the least count of all primaries that have the client's writes.
//
// A node speaks for writes while its life lasts (OwnerStatus). One that has become a replica within that life has resumed from its new
// primary, which therefore has all its writes.

#include "net/endpoint/pipeline.h"

namespace norn::net::endpoint {

// Runs and answers the current command, between Pipeline::BeginAlone and EndAlone. Parks.
void RunWait(Pipeline& pipeline);

}  // namespace norn::net::endpoint
