// Plays transcripts: commands with the replies that they must get (README.md has the notation). They hold the rare forms, errors and
// orders of events that drawn commands do not meet. The seed decides their order, the threads, and what happens between two lines.

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/key_slot.h"
#include "engine/base/words.h"
#include "engine/command/table.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/transcripts/transcript_texts.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kTranscriptPatience = Duration::Seconds(10);

struct TranscriptLine {
  std::string_view text;
  std::string client = "0";
  std::string_view command = {};  // empty: only a reply is read
  std::optional<std::string_view> expected = {};
  bool repeats = false;
  bool only_sends = false;
};

struct Transcript {
  std::string_view title;
  std::vector<TranscriptLine> lines = {};
};

TranscriptLine ParseTranscriptLine(std::string_view text) {
  TranscriptLine line{.text = text};
  if (text[0] >= '0' && text[0] <= '9') {
    line.client = text.substr(0, text.find(':'));
    text.remove_prefix(line.client.size() + 2);
  }
  const size_t arrow = std::min(text.find("=> "), text.find("~> "));
  line.command = text.substr(0, arrow);
  if (arrow != std::string_view::npos) {
    line.repeats = text[arrow] == '~';
    line.expected = text.substr(arrow + 3);
  } else if (text.ends_with(" &")) {
    line.only_sends = true;
    line.command.remove_suffix(2);
  }
  return line;
}

// Returns the transcripts of a text in a drawn order.
std::vector<Transcript> DrawTranscripts(std::string_view text, Prng& prng) {
  std::vector<Transcript> all;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(line.size() + 1);
    if (line.starts_with("== ")) {
      all.push_back({line.substr(3)});
    } else if (!line.empty()) {
      all.back().lines.push_back(ParseTranscriptLine(line));
    }
  }
  for (size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[prng.Below(i)]);
  return all;
}

std::string TranscribeBytes(std::string_view bytes) {
  std::string text = bytes.empty() ? "\"\"" : "";
  for (const char c : bytes) {
    c >= ' ' && c <= '~' ? text += c : text += fmt::format("\\x{:02x}", static_cast<uint8_t>(c));
  }
  return text;
}

std::string Transcribe(const Reply& reply) {
  using net::ReplyType;
  if (reply.IsNull()) return "nil";
  constexpr std::pair<ReplyType, std::string_view> kMarks[] = {
      {ReplyType::kSimple, "+"},   {ReplyType::kError, "-"},    {ReplyType::kInteger, ":"},
      {ReplyType::kBulk, ""},      {ReplyType::kBool, "#"},     {ReplyType::kDouble, ","},
      {ReplyType::kVerbatim, "="}, {ReplyType::kBigNumber, "("}};
  for (const auto& mark : kMarks) {
    if (mark.first == reply.type) return std::string(mark.second) + TranscribeBytes(reply.text);
  }
  std::string text;
  for (const Reply& element : reply.elements)
    text += (text.empty() ? "" : " ") + Transcribe(element);
  if (reply.type == ReplyType::kMap) return "{" + text + "}";
  const bool set = reply.type == ReplyType::kSet;
  return (set ? "~[" : reply.type == ReplyType::kPush ? ">[" : "[") + text + "]";
}

// In `pattern`, three dots stand for any text.
bool FitsTranscript(std::string_view pattern, std::string_view text) {
  constexpr std::string_view kAny = "...";
  const size_t gap = pattern.find(kAny);
  if (gap == std::string_view::npos) return pattern == text;
  if (!text.starts_with(pattern.substr(0, gap))) return false;
  for (size_t at = gap; at <= text.size(); ++at) {
    if (FitsTranscript(pattern.substr(gap + kAny.size()), text.substr(at))) return true;
  }
  return false;
}

class TranscriptPlayer {
 public:
  TranscriptPlayer(Site& site, const Transcript& transcript)
      : site_(site), transcript_(transcript) {
    for (size_t node = 0; node < site.nodes(); ++node) {
      names_[fmt::format("<ip{}>", node)] = site.host(node).node()->ip();
      if (!site.is_cluster()) continue;
      names_[fmt::format("<id{}>", node)] = Link(site, node).Call("CLUSTER MYID").text;
    }
    for (size_t shard = 0; shard < site.settings().layout.shards; ++shard) {
      const std::string tag = site.TagOf(shard);
      names_[fmt::format("<tag{}>", shard)] = tag;
      names_[fmt::format("<slot{}>", shard)] = std::to_string(KeySlot(tag).value);
    }
  }

  // Plays each line on the connection that it names.
  void PlayAsWritten() {
    for (const TranscriptLine& line : transcript_.lines) {
      if (line.text.starts_with('!')) {
        Obey(ArgsOf(line.text));
      } else {
        Play(line, ClientNamed(line.client));
      }
    }
  }

  // Plays each line on any thread, some in a transaction, and reads on the replica too. Between two lines the data may go through
  // the primary's files or a full copy. Requires: no line depends on its connection.
  void PlayDisturbed() {
    std::vector<Link> links = LinksToEveryThread(site_, 0, Link::Errors::kAllPass);
    for (const TranscriptLine& line : transcript_.lines) {
      Link& link = links[site_.prng().Below(links.size())];
      const Words command = ArgsOf(line.command);
      const std::vector<std::string_view> args(command.begin(), command.end());
      const bool reads = ResolveCommand(args).spec->Has(kReadonly);
      if (site_.prng().OneIn(6)) {
        const Reply all = link.Pipeline({{"MULTI"}, command, {"EXEC"}})[2];
        Compare(line, all.elements.empty() ? all : all.elements[0], " in a transaction");
      } else {
        Play(line, link);
      }
      // A replica has reasons of its own to refuse a script.
      if (reads && !line.expected.value_or("").starts_with('-')) {
        AwaitReplica(site_, 0, 1);
        Compare(line, ClientNamed("1").Call(command), " on the replica");
      }
      if (site_.prng().OneIn(60)) Disturb();
    }
  }

 private:
  void Disturb() {
    Link admin(site_, 0);
    AwaitFiles(admin, site_);
    if (site_.prng().OneIn(3)) return Restart(1);
    if (site_.Option("appendonly", "no") == "yes" && site_.prng().OneIn(2)) {
      admin.Call("BGREWRITEAOF");
      AwaitFiles(admin, site_);
    }
    CompareAfterRestart(site_);
  }

  void Restart(size_t node) {
    site_.Kill(node);
    site_.Start(node);
  }

  void SetIsolated(size_t node, bool isolated) {
    for (size_t other = 0; other < site_.nodes(); ++other) {
      if (other == node) continue;
      site_.Block(node, other, isolated);
      site_.Block(other, node, isolated);
    }
  }

  void Obey(const Words& order) {
    if (order[0] == "!sleep") return site_.Sleep(Duration::Millis(std::stol(order[1])));
    if (order[0] == "!restart") return Restart(std::stoul(order[1]));
    if (order[0] == "!isolate") return SetIsolated(std::stoul(order[1]), true);
    if (order[0] == "!rejoin") return SetIsolated(std::stoul(order[1]), false);
    if (order[0] == "!close") return ClientNamed(order[1]).Close();
    if (order[0] == "!repeat")
      return Repeat(std::stoul(order[1]), {order.begin() + 2, order.end()});
    CHECK_MSG(order[0] == "!bytes", order[0]);
    ClientNamed(order[1]).SendBytes(order[2]);
  }

  void Repeat(size_t times, const Words& command) {
    Commands commands(times, command);
    for (size_t n = 0; n < times; ++n) {
      names_["<n>"] = std::to_string(n);
      for (std::string& arg : commands[n]) arg = WithNames(std::move(arg));
    }
    names_.erase("<n>");
    Link(site_, 0).Pipeline(commands);
  }

  Link& ClientNamed(const std::string& name) {
    const auto node = static_cast<size_t>(name[0] - '0');
    return clients_.try_emplace(name, site_, node, Link::Errors::kAllPass).first->second;
  }

  std::string WithNames(std::string text) const {
    for (const auto& name : names_) {
      for (size_t at = 0; (at = text.find(name.first, at)) != std::string::npos;) {
        text.replace(at, name.first.size(), name.second);
        at += name.second.size();
      }
    }
    return text;
  }

  Words ArgsOf(std::string_view command) const {
    Words args;
    CHECK_MSG(SplitWords(command, &args), std::string(command));
    for (std::string& arg : args) arg = WithNames(std::move(arg));
    return args;
  }

  void Play(const TranscriptLine& line, Link& link) {
    const Words command = ArgsOf(line.command);
    if (line.only_sends) return link.Send({command});
    if (line.repeats) {
      return site_.Await(CheckId::kRepliesTrue, kTranscriptPatience,
                         [&] { return Mismatch(line, link.Call(command), ""); });
    }
    if (line.expected != "closed") {
      return Compare(
          line, command.empty() ? link.Read({std::string(line.text)}) : link.Call(command), "");
    }
    const Instant patience = site_.Now() + kTranscriptPatience;
    const std::optional<Reply> reply = link.TryRead(kTranscriptPatience);
    if (reply) return Compare(line, *reply, "");
    site_.Judge(CheckId::kRepliesTrue, site_.Now() < patience ? "" : Place(line) + " stays open");
  }

  void Compare(const TranscriptLine& line, const Reply& reply, std::string_view where) {
    const std::string expected(line.expected.value_or(""));
    if (expected.starts_with('<') && !reply.IsError()) {
      names_.try_emplace(expected, (reply.elements.empty() ? reply : reply.elements.back()).text);
      return;
    }
    site_.Judge(CheckId::kRepliesTrue, Mismatch(line, reply, where));
  }

  std::string Mismatch(const TranscriptLine& line, const Reply& reply,
                       std::string_view where) const {
    constexpr size_t kShownBytes = 600;
    const std::string text = Transcribe(reply);
    const bool fits = line.expected ? FitsTranscript(WithNames(std::string(*line.expected)), text)
                                    : !reply.IsError();
    return fits ? "" : fmt::format("{}{} got {}", Place(line), where, text.substr(0, kShownBytes));
  }

  std::string Place(const TranscriptLine& line) const {
    return fmt::format("in the transcript \"{}\", `{}`", transcript_.title, line.text);
  }

  Site& site_;
  const Transcript& transcript_;
  std::map<std::string, Link> clients_;
  std::map<std::string, std::string> names_;  // with their angle brackets
};

}  // namespace

void DataTranscripts(Site& site) {
  for (const std::string_view text :
       {ValueTranscripts(), ScriptTranscripts(), SearchTranscripts(), SeriesTranscripts()}) {
    for (const Transcript& transcript : DrawTranscripts(text, site.prng())) {
      Link(site, 0).Call("FLUSHALL");
      TranscriptPlayer(site, transcript).PlayDisturbed();
      CompareReplicas(site);
    }
  }
}

// The restarts also take back the options and users that a transcript has set.
void ServerSessions(Site& site) {
  for (const Transcript& transcript : DrawTranscripts(ServerTranscripts(), site.prng())) {
    Link(site, 0).Call("FLUSHALL");
    AwaitReplica(site, 0, 1);
    TranscriptPlayer(site, transcript).PlayAsWritten();
    CompareReplicas(site);
    site.Kill(1);
    CompareAfterRestart(site);
    site.Start(1);
  }
}

void ClusterSessions(Site& site) {
  const ClusterLayout& layout = site.settings().layout;
  for (const Transcript& transcript : DrawTranscripts(ClusterTranscripts(), site.prng())) {
    for (auto node = static_cast<NodeNumber>(layout.shards); node < site.nodes(); ++node) {
      CompareReplica(site, layout.ShardOf(node), node);
    }
    TranscriptPlayer(site, transcript).PlayAsWritten();
  }
}

// The restart ends snapshots, and resets the options that a transcript has set.
void RequestSessions(Site& site) {
  for (const Transcript& transcript : DrawTranscripts(RequestTranscripts(), site.prng())) {
    Link(site, 0).Call("FLUSHALL");
    TranscriptPlayer(site, transcript).PlayAsWritten();
    site.Kill(0);
    site.Start(0);
  }
}

void LeaseSessions(Site& site) {
  for (const Transcript& transcript : DrawTranscripts(LeaseTranscripts(), site.prng())) {
    for (size_t node = 1; node < site.nodes(); ++node) CompareReplica(site, 0, node);
    TranscriptPlayer(site, transcript).PlayAsWritten();
  }
}

}  // namespace norn::scenarios::workloads
