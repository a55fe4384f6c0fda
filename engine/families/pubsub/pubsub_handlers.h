#pragma once

#include "engine/command/command.h"

namespace norn::handlers {

void PSubscribe(CommandContext& c);
void PUnsubscribe(CommandContext& c);
void Publish(CommandContext& c);
void PubSubChannels(CommandContext& c);
void PubSubCount(CommandContext& c);
void PubSubHelp(CommandContext& c);
void PubSubNumPat(CommandContext& c);
void PubSubNumSub(CommandContext& c);
void PubSubPatterns(CommandContext& c);
void PubSubRelay(CommandContext& c);
void PubSubShardChannels(CommandContext& c);
void PubSubShardNumSub(CommandContext& c);
void PubSubWant(CommandContext& c);
void SPublish(CommandContext& c);
void SSubscribe(CommandContext& c);
void SUnsubscribe(CommandContext& c);
void Subscribe(CommandContext& c);
void Unsubscribe(CommandContext& c);
void ClientCaching(CommandContext& c);
void ClientGetRedir(CommandContext& c);
void ClientTrackingInfo(CommandContext& c);
void ClientTrackingOnOff(CommandContext& c);
void Monitor(CommandContext& c);

}  // namespace norn::handlers
