#pragma once
// The rows of the FT commands; engine/command/family.h tells the columns. All of them are about the whole keyspace, as KEYS is. Those
// that only read take their tokens themselves (engine/families/search_control.h).

#include "engine/command/family.h"
#include "engine/families/search/search_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kSearchRows[] = {
    {"ft._list", 1, kReadonly, "search", "", Placement::kAllShards, handlers::FtList, "search", "1.0.0", "O(N), N the indexes", "Returns the names of the database's indexes.", ""},
    {"ft.aggregate", -3, kReadonly, "search", "", Placement::kAllShards, handlers::FtAggregate, "search", "1.0.0", "O(N), N the documents that match", "Groups, computes, filters and sorts the documents that match a query.", "index:string query:string [load:block(count:integer=LOAD field:string...)] [groupby:block(count:integer=GROUPBY property:string... [reduce:block(function:string=REDUCE count:integer arg:string... [name:string=AS])]...)]... [apply:block(expression:string=APPLY name:string=AS)]... [filter:string=FILTER]...= [sortby:block(count:integer=SORTBY property:string... [max:integer=MAX])] [limit:block(offset:integer=LIMIT count:integer)] [cursor:block(withcursor:WITHCURSOR [count:integer=COUNT] [idle:integer=MAXIDLE])] [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT]"},
    {"ft.aliasadd", 3, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtAliasAdd, "search", "1.0.0", "O(N), N the indexes", "Gives an index another name.", "alias:string index:string"},
    {"ft.aliasdel", 2, kWrite, "search", "", Placement::kAllShards, handlers::FtAliasDel, "search", "1.0.0", "O(N), N the indexes", "Removes an alias.", "alias:string"},
    {"ft.aliaslist", 2, kReadonly, "search", "", Placement::kAllShards, handlers::FtAliasList, "search", "1.0.0", "O(N), N the aliases", "Returns the aliases of an index.", "index:string"},
    {"ft.aliasupdate", 3, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtAliasUpdate, "search", "1.0.0", "O(N), N the indexes", "Points an alias at an index, whether or not it exists.", "alias:string index:string"},
    {"ft.alter", -6, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtAlter, "search", "1.0.0", "O(N) in the background, N the keys", "Adds fields to an index.", "index:string [skipinitialscan:SKIPINITIALSCAN] schema:SCHEMA add:ADD field:string options:string..."},
    {"ft.create", -2, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtCreate, "search", "1.0.0", "O(N) in the background, N the keys", "Creates an index over hashes or JSON documents.", "index:string [type:oneof(hash:HASH|json:JSON)=ON] [prefix:block(count:integer=PREFIX prefix:string...)] [filter:string=FILTER] [skipinitialscan:SKIPINITIALSCAN] schema:SCHEMA field:block(identifier:string [name:string=AS] type:oneof(tag:TAG|numeric:NUMERIC|geo:GEO|vector:VECTOR|text:TEXT) [options:string]...)..."},
    {"ft.cursor", -4, kReadonly, "search", "", Placement::kAllShards, handlers::FtCursor, "search", "1.0.0", "O(N), N the rows", "Reads or deletes a cursor of FT.AGGREGATE.", "action:oneof(read:READ|del:DEL) index:string cursor:integer [count:integer=COUNT]"},
    {"ft.dropindex", -2, kWrite, "search", "", Placement::kAllShards, handlers::FtDropIndex, "search", "1.0.0", "O(1); O(N) with DD, N the keys", "Deletes an index, and with DD its documents.", "index:string [dd:DD]"},
    {"ft.explain", -3, kReadonly, "search", "", Placement::kAllShards, handlers::FtExplain, "search", "1.0.0", "O(N), N the length of the query", "Returns how a query is understood.", "index:string query:string [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT]"},
    {"ft.explaincli", -3, kReadonly, "search", "", Placement::kAllShards, handlers::FtExplainCli, "search", "1.0.0", "O(N), N the length of the query", "Returns how a query is understood, line by line.", "index:string query:string [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT]"},
    {"ft.info", -2, kReadonly, "search", "", Placement::kAllShards, handlers::FtInfo, "search", "1.0.0", "O(N), N the fields", "Returns the definition, size and state of an index.", "index:string"},
    {"ft.search", -3, kReadonly, "search", "", Placement::kAllShards, handlers::FtSearch, "search", "1.0.0", "O(N), N the documents that match; about O(log N) for KNN with HNSW", "Returns the documents that match a query.", "index:string query:string [nocontent:NOCONTENT] [withsortkeys:WITHSORTKEYS] [return:block(count:integer=RETURN field:string...)] [sortby:block(field:string=SORTBY [order:oneof(asc:ASC|desc:DESC)])] [limit:block(offset:integer=LIMIT count:integer)] [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT]"},
    {"ft.tagvals", 3, kReadonly, "search", "", Placement::kAllShards, handlers::FtTagVals, "search", "1.0.0", "O(N), N the tags", "Returns the distinct tags of a field.", "index:string field:string"},
};

inline constexpr UndrawnCommand kSearchUndrawn[] = {
    {"ft.aliasadd", "changes the indexes of a node, which no keyspace holds"},
    {"ft.aliasdel", "changes the indexes of a node, which no keyspace holds"},
    {"ft.aliasupdate", "changes the indexes of a node, which no keyspace holds"},
    {"ft.alter", "changes the indexes of a node, which no keyspace holds"},
    {"ft.create", "changes the indexes of a node, which no keyspace holds"},
    {"ft.dropindex", "changes the indexes of a node, which no keyspace holds"},
};
// clang-format on

// Clients ask for version 2.6 of Redis' module before they send vectors, and for 2.8.10 before they send what is not built here.
inline constexpr Family kSearchFamily = {.name = "search",
                                         .commands = kSearchRows,
                                         .module = "search",
                                         .module_version = 20800,
                                         .undrawn = kSearchUndrawn};

}  // namespace norn
