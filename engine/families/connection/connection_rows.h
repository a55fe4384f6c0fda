#pragma once
// The rows of the connection commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/connection/connection_handlers.h"
#include "engine/families/pubsub/pubsub_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kConnectionRows[] = {
    {"auth", -2, kNoScript | kLoading | kStale | kFast | kNoAuth | kSentinel | kAllowBusy, "connection", "", Placement::kHome, handlers::Auth, "connection", "1.0.0", "O(N), N the passwords of the user", "Authenticates the connection.", "[username:string@6.0.0] password:string", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfAuth},
    {"client", -2, kSentinel, "", "", Placement::kHome, nullptr, "connection", "2.4.0", "That of the subcommand", "Commands for client connections.", ""},
    {"echo", 2, kLoading | kStale | kFast, "connection", "", Placement::kHome, handlers::Echo, "connection", "1.0.0", "O(1)", "Returns the given string.", "message:string"},
    {"hello", -1, kNoScript | kLoading | kStale | kFast | kNoAuth | kSentinel | kAllowBusy, "connection", "", Placement::kHome, handlers::Hello, "connection", "6.0.0", "O(1)", "Performs the handshake and selects the protocol version.", "[arguments:block(protover:integer [auth:block(username:string password:string)=AUTH] [clientname:string=SETNAME])]", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfHello},
    {"ping", -1, kFast | kSentinel | kEverywhere, "connection", "", Placement::kHome, handlers::Ping, "connection", "1.0.0", "O(1)", "Returns PONG, or the given string.", "[message:string]", "request_policy:all_shards,response_policy:all_succeeded"},
    {"quit", -1, kAllowBusy | kNoScript | kLoading | kStale | kFast | kNoAuth | kNotQueued | kEverywhere, "connection", "", Placement::kHome, handlers::Quit, "connection", "1.0.0", "O(1)", "Closes the connection.", "", "", "7.2.0", "just closing the connection"},
    {"reset", 1, kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy | kNotQueued | kEverywhere, "connection", "", Placement::kHome, handlers::Reset, "connection", "6.2.0", "O(1)", "Resets the connection.", ""},
    {"select", 2, kLoading | kStale | kFast | kSelectsDb, "connection", "", Placement::kHome, handlers::Select, "connection", "1.0.0", "O(1)", "Selects the database of the connection.", "index:integer"},
};

// The subcommands of one container stand together.
inline constexpr CommandSpec kConnectionSubcommandRows[] = {
    {"client|caching", 3, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientCaching, "connection", "6.0.0", "O(1)", "Sets whether the keys of the next command are tracked.", "mode:oneof(yes:YES|no:NO)"},
    {"client|capa", -3, kKeepsCaching | kNoScript | kLoading | kStale, "connection", "", Placement::kHome, handlers::ClientCapa, "connection", "8.0.0", "O(1)", "Announces the capabilities of the client.", "capability:string..."},
    {"client|getname", 2, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientGetName, "connection", "2.6.9", "O(1)", "Returns the name of the connection.", ""},
    {"client|getredir", 2, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientGetRedir, "connection", "6.0.0", "O(1)", "Returns the id of the client that invalidation messages are redirected to.", ""},
    {"client|help", 2, kKeepsCaching | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientHelp, "connection", "5.0.0", "O(1)", "Lists the subcommands of CLIENT.", ""},
    {"client|id", 2, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientId, "connection", "5.0.0", "O(1)", "Returns the id of the connection.", ""},
    {"client|import-source", 3, kKeepsCaching | kNoScript | kLoading | kStale, "connection", "", Placement::kHome, handlers::ClientImportSource, "connection", "8.1.0", "O(1)", "Marks the connection as a source of imported data.", "enabled:oneof(on:ON|off:OFF)"},
    {"client|info", 2, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientInfo, "connection", "6.2.0", "O(1)", "Returns information about the connection.", "", "nondeterministic_output"},
    {"client|kill", -3, kKeepsCaching | kAdmin | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientKill, "connection", "2.4.0", "O(N), N the client connections", "Closes client connections.", "filter:oneof(old-format<ip:port>:string!2.8.12|new-format:oneof([client-id:integer=ID@2.8.12]...|[client-type:oneof(normal:NORMAL|master:MASTER@3.2.0|primary:PRIMARY@8.0.0|slave:SLAVE|replica:REPLICA@5.0.0|pubsub:PUBSUB)=TYPE@2.8.12]|[username:string=USER]|[addr<ip:port>:string=ADDR]|[laddr<ip:port>:string=LADDR@6.2.0]|[skipme:oneof(yes:YES|no:NO)=SKIPME]|[maxage:integer=MAXAGE@8.0.0])...)"},
    {"client|list", -2, kKeepsCaching | kAdmin | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientList, "connection", "2.4.0", "O(N), N the client connections", "Lists client connections.", "[client-type:oneof(normal:NORMAL|master:MASTER|replica:REPLICA|pubsub:PUBSUB)=TYPE@5.0.0] [client-id:integer=ID@6.2.0]... [username:string=USER@8.1.0] [addr<ip:port>:string=ADDR@8.1.0] [laddr<ip:port>:string=LADDR@8.1.0] [skipme:oneof(yes:YES|no:NO)=SKIPME@8.1.0] [maxage:integer=MAXAGE@8.1.0]", "nondeterministic_output"},
    {"client|no-evict", 3, kKeepsCaching | kAdmin | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientNoEvict, "connection", "7.0.0", "O(1)", "Sets whether the connection may be closed by client eviction.", "enabled:oneof(on:ON|off:OFF)"},
    {"client|durability", 3, kKeepsCaching | kNoScript | kNoMulti | kLoading | kStale, "connection", "", Placement::kDispatcher, nullptr, "connection", "9.0.0", "O(1)", "Sets whether the connection's replies wait for the in-sync set.", "mode:oneof(sync:SYNC|async:ASYNC)"},
    {"client|no-touch", 3, kKeepsCaching | kNoScript | kLoading | kStale, "connection", "", Placement::kHome, handlers::ClientNoTouch, "connection", "7.2.0", "O(1)", "Sets whether the connection's commands update the access times of keys.", "enabled:oneof(on:ON|off:OFF)"},
    {"client|pause", -3, kKeepsCaching | kAdmin | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientPause, "connection", "3.0.0", "O(1)", "Suspends the commands of clients for some time.", "timeout:integer [mode:oneof(write:WRITE|all:ALL)@6.2.0]"},
    {"client|reply", 3, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientReply, "connection", "3.2.0", "O(1)", "Sets whether the server replies to the commands of the connection.", "action:oneof(on:ON|off:OFF|skip:SKIP)"},
    {"client|setinfo", 4, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientSetInfo, "connection", "7.2.0", "O(1)", "Sets the name or version of the client library.", "attr:oneof(libname:string=LIB-NAME|libver:string=LIB-VER)", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"client|setname", 3, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientSetName, "connection", "2.6.9", "O(1)", "Sets the name of the connection.", "connection-name:string", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"client|tracking", -3, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kAllShards, handlers::ClientTrackingOnOff, "connection", "6.0.0", "O(1), or O(N) with N the prefixes", "Enables or disables server-assisted client-side caching.", "status:oneof(on:ON|off:OFF) [client-id:integer=REDIRECT] [prefix:string=PREFIX]... [bcast:BCAST] [optin:OPTIN] [optout:OPTOUT] [noloop:NOLOOP]"},
    {"client|trackinginfo", 2, kKeepsCaching | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientTrackingInfo, "connection", "6.2.0", "O(1)", "Returns the client-side caching state of the connection.", ""},
    {"client|unblock", -3, kKeepsCaching | kAdmin | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientUnblock, "connection", "5.0.0", "O(N), N the client connections", "Unblocks a client that is blocked in a blocking command.", "client-id:integer [unblock-type:oneof(timeout:TIMEOUT|error:ERROR)]"},
    {"client|unpause", 2, kKeepsCaching | kAdmin | kNoScript | kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::ClientUnpause, "connection", "6.2.0", "O(N), N the paused clients", "Resumes the commands of paused clients.", ""},
};
// clang-format on

inline constexpr Family kConnectionFamily = {
    .name = "connection", .commands = kConnectionRows, .subcommands = kConnectionSubcommandRows};

}  // namespace norn
