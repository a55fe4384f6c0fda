#pragma once
// A world whose network does something to each stream; all else is the plain one's.

#include "engine/env/env.h"

namespace norn::scenarios {

class WrappedEnv : public env::Env, private env::Network {
 public:
  explicit WrappedEnv(env::Env& plain) : plain_(plain) {}

  env::Clock& clock() override { return plain_.clock(); }
  env::Entropy& entropy() override { return plain_.entropy(); }
  env::Executor& executor() override { return plain_.executor(); }
  env::Network& network() override { return *this; }
  env::Disk& disk() override { return plain_.disk(); }
  void Log(env::LogLevel level, std::string_view line) override { plain_.Log(level, line); }
  void Exit(int code) override { plain_.Exit(code); }
  env::ProcessStats Stats() override { return plain_.Stats(); }

 protected:
  env::Env& plain_;
};

}  // namespace norn::scenarios
