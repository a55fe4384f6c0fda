#pragma once
// The rows of the FT commands; engine/command/family.h tells the columns. All but FT.SUG* and FT.DICT* are about the whole keyspace, as
// KEYS is. Those that only read take their tokens themselves (engine/families/search_control.h).

#include "engine/command/family.h"
#include "engine/families/search/search_handlers.h"
#include "engine/families/search/suggestions.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kSearchRows[] = {
    {"ft._aliaslist", 1, kReadonly, "search", "", Placement::kAllShards, handlers::FtAllAliases, "search", "1.0.0", "O(N), N the aliases", "Returns the aliases of the database's indexes, each with its index.", ""},
    {"ft._define", 2, kWrite | kAdmin | kNoScript, "", "", Placement::kAllShards, handlers::FtDefine, "search", "1.0.0", "O(N), N the indexes", "Internal: merges the index definitions of a cluster.", "definitions:string"},
    {"ft._list", 1, kReadonly, "search", "", Placement::kAllShards, handlers::FtList, "search", "1.0.0", "O(N), N the indexes", "Returns the names of the database's indexes.", ""},
    {"ft._part", -2, kReadonly | kAdmin | kNoScript | kNoMulti, "", "", Placement::kAllShards, handlers::FtPart, "search", "1.0.0", "O(N), N the documents that match", "Internal: answers a query for some slots of a cluster.", "request:string [arg:string]..."},
    {"ft._purge", 2, kWrite | kAdmin | kNoScript | kNoMulti, "", "", Placement::kAllShards, handlers::FtPurge, "search", "1.0.0", "O(N), N the keys", "Internal: deletes the documents of an index in some slots of a cluster.", "request:string"},
    {"ft.aggregate", -3, kReadonly | kRetriedAfterOom, "search", "", Placement::kAllShards, handlers::FtAggregate, "search", "1.0.0", "O(N), N the documents that match", "Groups, computes, filters and sorts the documents that match a query.", "index:string query:string [load:block(count:integer=LOAD field:string...)] [groupby:block(count:integer=GROUPBY property:string... [reduce:block(function:string=REDUCE count:integer arg:string... [name:string=AS])]...)]... [apply:block(expression:string=APPLY name:string=AS)]... [filter:string=FILTER]...= [sortby:block(count:integer=SORTBY property:string... [max:integer=MAX])] [limit:block(offset:integer=LIMIT count:integer)] [withcount:WITHCOUNT] [cursor:block(withcursor:WITHCURSOR [count:integer=COUNT] [idle:integer=MAXIDLE])] [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT] [shards:oneof(allshards:ALLSHARDS|someshards:SOMESHARDS|localonly:LOCALONLY)] [withwarnings:WITHWARNINGS]"},
    {"ft.aliasadd", 3, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtAliasAdd, "search", "1.0.0", "O(N), N the indexes", "Gives an index another name.", "alias:string index:string"},
    {"ft.aliasdel", 2, kWrite, "search", "", Placement::kAllShards, handlers::FtAliasDel, "search", "1.0.0", "O(N), N the indexes", "Removes an alias.", "alias:string"},
    {"ft.aliaslist", 2, kReadonly, "search", "", Placement::kAllShards, handlers::FtAliasList, "search", "1.0.0", "O(N), N the aliases", "Returns the aliases of an index.", "index:string"},
    {"ft.aliasupdate", 3, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtAliasUpdate, "search", "1.0.0", "O(N), N the indexes", "Points an alias at an index, whether or not it exists.", "alias:string index:string"},
    {"ft.alter", -6, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtAlter, "search", "1.0.0", "O(N) in the background, N the keys", "Adds fields to an index.", "index:string schema:SCHEMA add:ADD field:string options:string..."},
    {"ft.config", -3, kAdmin | kNoScript, "", "", Placement::kAllShards, handlers::FtConfig, "search", "1.0.0", "O(1)", "Returns or sets options of search by the names of Redis' module.", "action:oneof(get:GET|set:SET) option:string [value:string]"},
    {"ft.create", -2, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtCreate, "search", "1.0.0", "O(N) in the background, N the keys", "Creates an index over hashes or JSON documents.", "index:string [type:oneof(hash:HASH|json:JSON)=ON] [prefix:block(count:integer=PREFIX prefix:string...)] [filter:string=FILTER] [language:string=LANGUAGE] [language-field:string=LANGUAGE_FIELD] [score:double=SCORE] [score-field:string=SCORE_FIELD] [stopwords:block(count:integer=STOPWORDS [word:string]...)] [punctuation:string=PUNCTUATION] [minstemsize:integer=MINSTEMSIZE] schema:SCHEMA field:block(identifier:string [name:string=AS] type:oneof(tag:TAG|numeric:NUMERIC|geo:GEO|vector:VECTOR|text:TEXT) [options:string]...)..."},
    {"ft.cursor", -4, kReadonly, "search", "", Placement::kAllShards, handlers::FtCursor, "search", "1.0.0", "O(N), N the rows", "Reads or deletes a cursor of FT.AGGREGATE.", "action:oneof(read:READ|del:DEL) index:string cursor:integer [count:integer=COUNT]"},
    {"ft.dictadd", -3, kWrite | kDenyOom, "search", "idx:1>range:0:1:0(RW,INSERT)", Placement::kKeys, handlers::FtDictAdd, "search", "1.0.0", "O(1) for each word", "Adds words to a dictionary of FT.SPELLCHECK, which is a set.", "key:key word:string..."},
    {"ft.dictdel", -3, kWrite, "search", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, handlers::FtDictDel, "search", "1.0.0", "O(1) for each word", "Removes words from a dictionary.", "key:key word:string..."},
    {"ft.dictdump", 2, kReadonly, "search", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::FtDictDump, "search", "1.0.0", "O(N log N), N the words", "Returns the words of a dictionary in order.", "key:key"},
    {"ft.dropindex", -2, kWrite | kOnlyDeletes, "search", "", Placement::kAllShards, handlers::FtDropIndex, "search", "1.0.0", "O(1); O(N) with DD, N the keys", "Deletes an index, and with DD its documents.", "index:string [dd:DD]"},
    {"ft.explain", -3, kReadonly, "search", "", Placement::kAllShards, handlers::FtExplain, "search", "1.0.0", "O(N), N the length of the query", "Returns how a query is understood.", "index:string query:string [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT]"},
    {"ft.explaincli", -3, kReadonly, "search", "", Placement::kAllShards, handlers::FtExplainCli, "search", "1.0.0", "O(N), N the length of the query", "Returns how a query is understood, line by line.", "index:string query:string [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT]"},
    {"ft.hybrid", -7, kReadonly | kRetriedAfterOom, "search", "", Placement::kAllShards, handlers::FtHybrid, "search", "1.0.0", "That of its two searches", "Fuses a text search and a vector search into one ranking.", "index:string search:block(query:string=SEARCH [scorer:string=SCORER] [name:string=YIELD_SCORE_AS]) vsim:block(field:string=VSIM vector:string [knn:block(count:integer=KNN option:string...)] [range:block(count:integer=RANGE option:string...)] [filter:string=FILTER] [name:string=YIELD_SCORE_AS]) [combine:block(method:oneof(rrf:RRF|linear:LINEAR)=COMBINE count:integer option:string...)] [stage:string]... [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT]"},
    {"ft.info", -2, kReadonly, "search", "", Placement::kAllShards, handlers::FtInfo, "search", "1.0.0", "O(N), N the fields", "Returns the definition, size and state of an index.", "index:string [shards:oneof(allshards:ALLSHARDS|someshards:SOMESHARDS|local:LOCAL)]"},
    {"ft.profile", -5, kReadonly, "search", "", Placement::kAllShards, handlers::FtProfile, "search", "1.0.0", "That of the query", "Runs a query, and returns its reply, times and plan.", "index:string command:oneof(search:SEARCH|aggregate:AGGREGATE|hybrid:HYBRID) [limited:LIMITED] query:string=QUERY [arg:string]..."},
    {"ft.search", -3, kReadonly | kRetriedAfterOom, "search", "", Placement::kAllShards, handlers::FtSearch, "search", "1.0.0", "O(N), N the documents that match; about O(log N) for KNN with HNSW", "Returns the documents that match a query.", "index:string query:string [nocontent:NOCONTENT] [only-count:COUNT] [verbatim:VERBATIM] [withscores:WITHSCORES] [explainscore:EXPLAINSCORE] [withoutcount:WITHOUTCOUNT] [withsortkeys:WITHSORTKEYS] [infields:block(count:integer=INFIELDS field:string...)] [slop:integer=SLOP] [inorder:INORDER] [language:string=LANGUAGE] [scorer:string=SCORER] [highlight:block(highlight:HIGHLIGHT [fields:block(count:integer=FIELDS field:string...)] [tags:block(open:string=TAGS close:string)])] [summarize:block(summarize:SUMMARIZE [fields:block(count:integer=FIELDS field:string...)] [frags:integer=FRAGS] [len:integer=LEN] [separator:string=SEPARATOR])] [return:block(count:integer=RETURN field:string...)] [sortby:block(field:string=SORTBY [order:oneof(asc:ASC|desc:DESC)])] [limit:block(offset:integer=LIMIT count:integer)] [params:block(count:integer=PARAMS name-and-value:string...)] [timeout:integer=TIMEOUT] [dialect:integer=DIALECT] [shards:oneof(allshards:ALLSHARDS|someshards:SOMESHARDS|localonly:LOCALONLY)] [withwarnings:WITHWARNINGS]"},
    {"ft.spellcheck", -3, kReadonly, "search", "", Placement::kAllShards, handlers::FtSpellCheck, "search", "1.0.0", "O(N) for each word, N the words of the index and the dictionaries", "Suggests spellings for the words of a query that the index lacks.", "index:string query:string [distance:integer=DISTANCE] [terms:block(use:oneof(include:INCLUDE|exclude:EXCLUDE)=TERMS dictionary:string)]... [timeout:integer=TIMEOUT] [dialect:integer=DIALECT]"},
    {"ft.sugadd", -4, kWrite | kDenyOom, "search", "idx:1>range:0:1:0(RW,UPDATE)", Placement::kKeys, handlers::FtSugAdd, "search", "1.0.0", "O(log N), N the suggestions", "Adds a suggestion to a dictionary for completion, and returns its size.", "key:key string:string score:double [incr:INCR] [payload:string=PAYLOAD]"},
    {"ft.sugdel", 3, kWrite, "search", "idx:1>range:0:1:0(RW,DELETE)", Placement::kKeys, handlers::FtSugDel, "search", "1.0.0", "O(log N), N the suggestions", "Removes a suggestion.", "key:key string:string"},
    {"ft.sugget", -3, kReadonly, "search", "idx:1>range:0:1:0(RO,ACCESS)", Placement::kKeys, handlers::FtSugGet, "search", "1.0.0", "O(N), N the suggestions with the prefix", "Returns the best completions of a prefix.", "key:key prefix:string [fuzzy:FUZZY] [withscores:WITHSCORES] [withpayloads:WITHPAYLOADS] [max:integer=MAX]"},
    {"ft.suglen", 2, kReadonly | kFast | kConstantTime, "search", "idx:1>range:0:1:0(RO)", Placement::kKeys, handlers::FtSugLen, "search", "1.0.0", "O(1)", "Returns the number of suggestions in a dictionary.", "key:key"},
    {"ft.syndump", 2, kReadonly, "search", "", Placement::kAllShards, handlers::FtSynDump, "search", "1.0.0", "O(N), N the synonyms", "Returns the synonyms of an index, each with its groups.", "index:string"},
    {"ft.synupdate", -4, kWrite | kDenyOom, "search", "", Placement::kAllShards, handlers::FtSynUpdate, "search", "1.0.0", "O(N), N the synonyms", "Adds terms to a group of synonyms.", "index:string group:string term:string..."},
    {"ft.tagvals", 3, kReadonly, "search", "", Placement::kAllShards, handlers::FtTagVals, "search", "1.0.0", "O(N), N the tags", "Returns the distinct tags of a field.", "index:string field:string"},
};

inline constexpr UndrawnCommand kSearchUndrawn[] = {
    {"ft._define", "changes the indexes of a node, which no keyspace holds"},
    {"ft._purge", "needs an index and the slots of a cluster"},
    {"ft.aliasadd", "changes the indexes of a node, which no keyspace holds"},
    {"ft.aliasdel", "changes the indexes of a node, which no keyspace holds"},
    {"ft.aliasupdate", "changes the indexes of a node, which no keyspace holds"},
    {"ft.alter", "changes the indexes of a node, which no keyspace holds"},
    {"ft.create", "changes the indexes of a node, which no keyspace holds"},
    {"ft.dictadd", "propagates SADD, which is drawn"},
    {"ft.dictdel", "propagates SREM, which is drawn"},
    {"ft.dropindex", "changes the indexes of a node, which no keyspace holds"},
    {"ft.sugadd", "earlier releases lack its type; scenarios/search/queries.toml plays it"},
    {"ft.sugdel", "earlier releases lack its type; scenarios/search/queries.toml plays it"},
    {"ft.synupdate", "changes the indexes of a node, which no keyspace holds"},
};
// clang-format on

inline constexpr const NamedType* kSearchTypes[] = {&kSuggestionsType};

// Clients ask for version 2.6 of Redis' module before they send vectors, for 2.8.10 before they read a definition from FT.INFO, and for
// 2.10.5 before they send ADDSCORES.
inline constexpr Family kSearchFamily = {.name = "search",
                                         .commands = kSearchRows,
                                         .types = kSearchTypes,
                                         .module = "search",
                                         .module_version = 21005,
                                         .undrawn = kSearchUndrawn};

}  // namespace norn
