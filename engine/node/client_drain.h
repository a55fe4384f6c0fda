#pragma once
// What a shutdown (shutdown.h) asks of the endpoint of its node, and of the sessions that other endpoints have there: a command that
// has taken effect gets its reply to the client. Implemented in net/endpoint/endpoint_drain.h.
//
//   StopAccepting --> Poll ... --> PollLast ... --> Close --> exit
//         +------------+---------------+--> CallOff: the node serves on
//
// Executor 0. All calls park for a moment.

#include <cstddef>

namespace norn {

class ClientDrain {
 public:
  virtual ~ClientDrain() = default;

  // Closes the ports of the endpoint. Its clients are still served.
  virtual void StopAccepting() = 0;
  // No further request of the endpoint's clients begins, and no write of another endpoint. Cancels blocked pops. Returns how many
  // clients still have a command in flight or an unsent reply.
  virtual size_t Poll() = 0;
  // The same, but a command that still waits for another node gets an error.
  virtual size_t PollLast() = 0;
  // Ends the links of other endpoints, once those have read all replies. Requires that the process exits next. Takes a second at most.
  virtual void Close() = 0;
  virtual void CallOff() = 0;
};

}  // namespace norn
