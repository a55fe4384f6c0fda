// Libraries of functions are loaded, replaced, deleted and restored. Every thread of the primary and of its replica runs the version that
// was loaded last, also after a restart, a rewrite of the log and a full copy. The functions store values in the encodings of cjson,
// cmsgpack and struct, and read them back.

#include <array>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

using Versions = std::array<uint64_t, 3>;  // of each library; 0: it is not loaded

// put<N> stores the document ARGV[1]; get<N> replies the library's version and what the three encodings hold.
std::string LibraryCode(size_t library, uint64_t version) {
  return fmt::format(R"lua(#!lua name=library{0}
redis.register_function('put{0}', function(keys, args)
  local document = cjson.decode(args[1])
  return redis.call('HSET', keys[1], 'json', cjson.encode(document), 'pack', cmsgpack.pack(document), 'struct',
                    struct.pack('>i8<dBs', document.number, document.list[2], bit.band(bit.bswap(255 * 2^24), 15), document.text))
end)
redis.register_function{{function_name = 'get{0}', flags = {{'no-writes'}}, callback = function(keys)
  local stored = redis.call('HMGET', keys[1], 'json', 'pack', 'struct')
  local number, half, bits, text = struct.unpack('>i8<dBs', stored[3])
  local reply = {{'{1}', bit.tohex(bits, 2), number, half * 2, text}}
  for _, document in ipairs({{cjson.decode(stored[1]), (cmsgpack.unpack(stored[2]))}}) do
    table.insert(reply, document.list[1] and document.number)
    table.insert(reply, document.list[2] * 2)
    table.insert(reply, document.text)
  end
  return reply
end}})lua",
                     library, version);
}

class FunctionsDrill {
 public:
  explicit FunctionsDrill(Site& site) : site_(site), links_(LinksToEveryThread(site, 0)) {}

  void Round() {
    const size_t library = site_.prng().Below(versions_.size());
    const uint64_t event = site_.prng().Below(12);
    if (event == 0) {
      AnyLink().Call(site_.Pick<std::string_view>({"FUNCTION FLUSH", "FUNCTION FLUSH ASYNC"}));
      versions_ = {};
    } else if (event <= 2 && versions_[library] != 0) {
      AnyLink().Call(Args("FUNCTION DELETE library{}", library));
      versions_[library] = 0;
    } else if (event == 3) {
      dump_ = AnyLink().Call("FUNCTION DUMP").text;
      dumped_ = versions_;
    } else if (event <= 5 && !dump_.empty()) {
      Restore();
    } else if (event == 6) {
      Restart();
    } else {
      versions_[library] = ++last_version_;
      AnyLink().Call(Words{"FUNCTION", "LOAD", "REPLACE", LibraryCode(library, last_version_)});
      Put(library);
    }
    AwaitReplica(site_, 0, 1);
    JudgeNode(0);
    JudgeNode(1);
    if (site_.prng().OneIn(3)) UseScriptCache();
  }

 private:
  Link& AnyLink() { return links_[site_.prng().Below(links_.size())]; }

  // Loads a script on one thread, runs it on all, and flushes it. It writes what it draws, and a note that is not propagated.
  void UseScriptCache() {
    const std::string script = fmt::format(R"lua(#!lua flags=allow-oom
local drawn = tostring(math.random(1000)) .. string.rep('-', 3) .. redis.sha1hex('{}')
redis.set_repl(redis.REPL_NONE)
redis.call('SET', KEYS[2], 'note')
redis.call('DEL', KEYS[2])
redis.set_repl(redis.REPL_ALL)
if pcall(redis.call, 'NOSUCH') then return redis.error_reply('an unknown command ran') end
redis.call('APPEND', KEYS[1], drawn)
return redis.status_reply('DONE'))lua",
                                           ++last_version_);
    const std::string sha = AnyLink().Call(Words{"SCRIPT", "LOAD", script}).text;
    std::vector<Link> links = LinksToEveryThread(site_, 0, Link::Errors::kOfDataPass);
    for (const bool loaded : {true, false}) {
      for (Link& link : links) {
        const std::string text = FlatText(link.Call(Args("SCRIPT EXISTS {}", sha))) +
                                 link.Call(Args("EVALSHA {} 2 drawn note", sha)).text;
        const bool right = text.starts_with(loaded ? "1DONE" : "0NOSCRIPT");
        site_.Judge(CheckId::kRepliesTrue, right ? "" : "SCRIPT EXISTS and EVALSHA reply " + text);
      }
      AnyLink().Call(site_.Pick<std::string_view>({"SCRIPT FLUSH", "SCRIPT FLUSH ASYNC"}));
    }
  }

  void Restore() {
    const bool flushes = site_.prng().OneIn(2);
    AnyLink().Call(Words{"FUNCTION", "RESTORE", dump_, flushes ? "FLUSH" : "REPLACE"});
    for (size_t i = 0; i < versions_.size(); ++i) {
      if (flushes || dumped_[i] != 0) versions_[i] = dumped_[i];
    }
  }

  void Restart() {
    if (site_.Option("appendonly", "no") == "yes" && site_.prng().OneIn(2)) {
      AwaitFiles(links_[0], site_);
      links_[0].Call("BGREWRITEAOF");
      AwaitFiles(links_[0], site_);
    }
    CompareAfterRestart(site_);
  }

  void Put(size_t library) {
    const int64_t number = site_.Pick<int64_t>({0, -3, -200, 200, -40'000, 70'000, 5'000'000'000});
    const int64_t half = site_.prng().Between(0, 999);
    const std::string padding(site_.Pick<size_t>({0, 40, 300}), 'x');
    AnyLink().Call(Words{
        "FCALL", fmt::format("put{}", library), "1", "document",
        fmt::format(R"({{"number":{},"list":[true,{}.5,{{}}],"text":"\u00e9\n\"\ud83d\ude00{}"}})",
                    number, half, padding)});
    const std::string part =
        fmt::format(" {} {} \xc3\xa9\n\"\xf0\x9f\x98\x80{}", number, 2 * half + 1, padding);
    stored_ = " 0f" + part + part + part;
  }

  void JudgeNode(size_t node) {
    if (!MayReload(site_, node)) return site_.Judge(CheckId::kRepliesTrue, WhatIsWrong(node));
    site_.Await(CheckId::kRepliesTrue, Duration(), [&] { return WhatIsWrong(node); });
  }

  std::string WhatIsWrong(size_t node) {
    std::vector<Link> links = LinksToEveryThread(site_, node, Link::Errors::kOfDataPass);
    size_t loaded = 0;
    for (size_t library = 0; library < versions_.size(); ++library) {
      const bool is_loaded = versions_[library] != 0;
      loaded += is_loaded ? 1 : 0;
      const std::string expected =
          is_loaded ? fmt::format(" {}{}", versions_[library], stored_) : "ERR Function not found";
      for (Link& link : links) {
        const Reply reply = link.Call(Args("FCALL_RO get{} 1 document", library));
        std::string text = reply.text;
        for (const Reply& element : reply.elements) text += " " + element.text;
        if (text == expected) continue;
        return fmt::format("get{} on node{} replies {:?} instead of {:?}", library, node, text,
                           expected);
      }
    }
    const size_t listed = links[0].Call("FUNCTION LIST LIBRARYNAME lib* WITHCODE").elements.size();
    return listed == loaded ? "" : "FUNCTION LIST has other libraries";
  }

  Site& site_;
  std::vector<Link> links_;
  Versions versions_{};
  uint64_t last_version_ = 0;
  std::string dump_;
  Versions dumped_{};
  std::string stored_;  // as get<N> replies it, behind the version
};

}  // namespace

void Functions(Site& site) {
  AwaitReplica(site, 0, 1);
  FunctionsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  CompareReplicas(site);
}

}  // namespace norn::scenarios::workloads
