#pragma once
// A promise that is checked: while a NoPark lives, its fiber must not park or yield. References and iterators across such a call would
// die, and a state machine would be entered twice. FiberSet aborts the program where a fiber breaks it, in the simulator and in
// production.

namespace norn {

class NoPark {
 public:
  NoPark() { ++depth_; }
  ~NoPark() { --depth_; }
  NoPark(const NoPark&) = delete;
  NoPark& operator=(const NoPark&) = delete;

  // Returns whether the calling thread's fiber has promised not to park.
  static bool IsPromised() { return depth_ > 0; }

  // Sets the promise aside while the simulator runs another executor on the calling thread.
  class OnOtherExecutor {
   public:
    OnOtherExecutor() : saved_(depth_) { depth_ = 0; }
    ~OnOtherExecutor() { depth_ = saved_; }
    OnOtherExecutor(const OnOtherExecutor&) = delete;
    OnOtherExecutor& operator=(const OnOtherExecutor&) = delete;

   private:
    const int saved_;
  };

 private:
  // One number is enough: a fiber that promised is the only one that runs until it has kept its word.
  static inline constinit thread_local int depth_ = 0;
};

}  // namespace norn
