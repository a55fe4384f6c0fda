#pragma once
// The rows of the JSON commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/json/json_forms.h"
#include "engine/families/json/json_handlers.h"

namespace norn {

namespace json {
extern const NamedType kDocumentType;  // document.h
}

// clang-format off
inline constexpr CommandSpec kJsonRows[] = {
    {"JSON.ARRAPPEND", -4, kWrite | kDenyOom | kFast, "json", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, json::handlers::ArrAppend, "json", "1.0.0", "O(N), N the values looked at", "Appends values to arrays.", "key:key path:string json:string..."},
    {"JSON.ARRINDEX", -4, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::ArrIndex, "json", "1.0.0", "O(N), N the values looked at", "Returns where a value first stands in arrays.", "key:key path:string json:string [range:block(start:integer [end:integer])]"},
    {"JSON.ARRINSERT", -5, kWrite | kDenyOom | kFast, "json", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, json::handlers::ArrInsert, "json", "1.0.0", "O(N), N the values looked at", "Inserts values into arrays in front of an index.", "key:key path:string index:integer json:string..."},
    {"JSON.ARRLEN", -2, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO)", Placement::kKeys, json::handlers::ArrLen, "json", "1.0.0", "O(N), N the values looked at", "Returns the lengths of arrays.", "key:key [path:string]"},
    {"JSON.ARRPOP", -2, kWrite | kFast, "json", "idx:1>range:0:1:0(RW,ACCESS,DELETE)", Placement::kKeys, json::handlers::ArrPop, "json", "1.0.0", "O(N), N the values looked at", "Removes and returns an element of arrays.", "key:key [element:block(path:string [index:integer])]"},
    {"JSON.ARRTRIM", 5, kWrite | kFast, "json", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, json::handlers::ArrTrim, "json", "1.0.0", "O(N), N the values looked at", "Removes what is outside of a range from arrays.", "key:key path:string start:integer end:integer"},
    {"JSON.CLEAR", -2, kWrite | kFast, "json", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, json::handlers::Clear, "json", "1.0.0", "O(N), N the values looked at", "Empties arrays, objects and strings, and sets numbers to 0 and booleans to false.", "key:key [path:string]"},
    {"JSON.DEBUG", -2, kReadonly, "json", "", Placement::kHome, nullptr, "json", "1.0.0", "That of the subcommand", "Commands for inspecting documents.", ""},
    {"JSON.DEL", -2, kWrite | kFast, "json", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, json::handlers::Del, "json", "1.0.0", "O(N), N the values looked at", "Deletes values, or the document.", "key:key [path:string]"},
    {"JSON.FORGET", -2, kWrite | kFast, "json", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, json::handlers::Del, "json", "1.0.0", "O(N), N the values looked at", "Deletes values, or the document.", "key:key [path:string]"},
    {"JSON.GET", -2, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::Get, "json", "1.0.0", "O(N), N the values looked at", "Returns values as JSON text.", "key:key [indent:string=INDENT] [newline:string=NEWLINE] [space:string=SPACE] [noescape:NOESCAPE] [path:string]..."},
    {"JSON.MERGE", 4, kWrite | kDenyOom, "json", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, json::handlers::Merge, "json", "9.1.0", "O(N), N the values looked at", "Merges a JSON text into values, as RFC 7396 says.", "key:key path:string json:string"},
    {"JSON.MGET", -3, kReadonly | kFast, "json", "idx:1>range:-2:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::MGet, "json", "1.0.0", "O(N), N the values looked at in each document", "Returns values of several documents as JSON text.", "key:key... path:string", "request_policy:multi_shard"},
    {"JSON.MSET", -4, kWrite | kDenyOom, "json", "idx:1>range:-3:3:0(RW,UPDATE)", Placement::kKeys, json::handlers::MSet, "json", "1.0.0", "O(N), N the values looked at in each document", "Sets values in several documents.", "data:block(key:key path:string json:string)..."},
    {"JSON.NUMINCRBY", 4, kWrite | kFast, "json", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, json::handlers::NumIncrBy, "json", "1.0.0", "O(N), N the values looked at", "Adds to numbers.", "key:key path:string number:double"},
    {"JSON.NUMMULTBY", 4, kWrite | kFast, "json", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, json::handlers::NumMultBy, "json", "1.0.0", "O(N), N the values looked at", "Multiplies numbers.", "key:key path:string number:double"},
    {"JSON.OBJKEYS", -2, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::ObjKeys, "json", "1.0.0", "O(N), N the values looked at", "Returns the keys of objects.", "key:key [path:string]"},
    {"JSON.OBJLEN", -2, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO)", Placement::kKeys, json::handlers::ObjLen, "json", "1.0.0", "O(N), N the values looked at", "Returns how many members objects have.", "key:key [path:string]"},
    {"JSON.RESP", -2, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::Resp, "json", "1.0.0", "O(N), N the values looked at", "Returns values as replies of the protocol.", "key:key [path:string]"},
    {"JSON.SET", -4, kWrite | kDenyOom, "json", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, json::handlers::Set, "json", "1.0.0", "O(M+N), M the size of the text, N the values looked at", "Sets values to a JSON text.", "key:key path:string json:string [condition:oneof(nx:NX|xx:XX)] [type:oneof(bf16:BF16|fp16:FP16|fp32:FP32|fp64:FP64)=FPHA]"},
    {"JSON.STRAPPEND", -3, kWrite | kDenyOom | kFast, "json", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, json::handlers::StrAppend, "json", "1.0.0", "O(N), N the values looked at", "Appends a string to strings.", "key:key [path:string] json:string"},
    {"JSON.STRLEN", -2, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO)", Placement::kKeys, json::handlers::StrLen, "json", "1.0.0", "O(N), N the values looked at", "Returns the lengths of strings.", "key:key [path:string]"},
    {"JSON.TOGGLE", -2, kWrite | kDenyOom | kFast, "json", "idx:1>range:0:1:0(RW,ACCESS,UPDATE)", Placement::kKeys, json::handlers::Toggle, "json", "1.0.0", "O(N), N the values looked at", "Turns booleans to the other value.", "key:key [path:string]"},
    {"JSON.TYPE", -2, kReadonly | kFast, "json", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::Type, "json", "1.0.0", "O(N), N the values looked at", "Returns the types of values.", "key:key [path:string]"},
};

inline constexpr CommandSpec kJsonSubcommandRows[] = {
    {"JSON.DEBUG|DEPTH", 3, kReadonly, "json", "idx:2>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::DebugDepth, "json", "1.0.0", "O(N), N the values of the document", "Returns how deep the values of a document lie.", "key:key"},
    {"JSON.DEBUG|FIELDS", -3, kReadonly, "json", "idx:2>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::DebugFields, "json", "1.0.0", "O(N), N the values looked at", "Returns how many values there are in values.", "key:key [path:string]"},
    {"JSON.DEBUG|HELP", 2, kLoading | kStale, "json", "", Placement::kHome, json::handlers::DebugHelp, "json", "1.0.0", "O(1)", "Lists the subcommands of JSON.DEBUG.", ""},
    {"JSON.DEBUG|MAX-DEPTH-KEY", 2, kReadonly, "json", "", Placement::kAllShards, json::handlers::DebugMaxDepthKey, "json", "1.0.0", "O(N), N all values of all documents", "Returns the deepest document of the database.", ""},
    {"JSON.DEBUG|MAX-SIZE-KEY", 2, kReadonly, "json", "", Placement::kAllShards, json::handlers::DebugMaxSizeKey, "json", "1.0.0", "O(N), N the keys of the database", "Returns the largest document of the database.", ""},
    {"JSON.DEBUG|MEMORY", -3, kReadonly, "json", "idx:2>range:0:1:0(RO,ACCESS)", Placement::kKeys, json::handlers::DebugMemory, "json", "1.0.0", "O(N), N the values looked at", "Returns the bytes that a document or values in it take.", "key:key [path:string]"},
};
// clang-format on

inline constexpr const NamedType* kJsonTypes[] = {&json::kDocumentType};

inline constexpr InfoField kJsonInfo[] = {
    {"core_metrics", "total_memory_bytes", &ObjectSums::bytes},
    {"core_metrics", "num_documents", &ObjectSums::objects},
};

inline constexpr Family kJsonFamily = {.name = "json",
                                       .commands = kJsonRows,
                                       .subcommands = kJsonSubcommandRows,
                                       .types = kJsonTypes,
                                       .module = "json",
                                       .module_version = 10002,
                                       .info = kJsonInfo,
                                       .forms = kJsonForms,
                                       .words = kJsonWords};

}  // namespace norn
