#pragma once
// How far a node has come in forming a cluster. A node tells it to those that have logged in on its bus.

namespace norn::cluster {

// The values are sent.
enum class Standing : char {
  kEmpty = 'e',    // it knows no other node, and has neither slots nor keys
  kAlone = 'a',    // the same, but it may have keys
  kJoining = 'j',  // it knows other nodes, but no owner of a slot
  kServing = 's',  // it knows an owner of a slot
};

}  // namespace norn::cluster
