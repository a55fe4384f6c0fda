// Queries at every node of a cluster while documents are written and expire, slots move in both ways, primaries are replaced and
// snapshots are taken. The model has every value that each key has had. Documents that rest must give exact replies; of the others, a
// reply must show a state that the key had while the query ran.
//
// A document's text says "low before high" if its number matches the readers' range, and has the same words in another order if not.
// Resting documents also have text for a second index, whose scores must be those of a single server whenever no slot moves.

#include <algorithm>
#include <cmath>
#include <map>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/moving_cluster.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kSearchTags = 6;
constexpr size_t kRestingDocuments = 48;
constexpr size_t kRareDocuments = (kRestingDocuments + 4) / 5;
constexpr size_t kSearchWriters = 3;
constexpr size_t kSearchReaders = 3;
constexpr size_t kKeysOfWriter = 4;
constexpr int kMatchingMax = 49;  // writers draw numbers up to 99

std::string SearchTag(size_t number) { return MovingCluster::Tag(number % kSearchTags); }

class SearchClusterDrill {
 public:
  explicit SearchClusterDrill(Site& site) : site_(site), cluster_(site, kSearchTags) {
    Links links = cluster_.NewLinks();
    Write(links, 0, Args("FT.DICTADD {}words zebra", SearchTag(0)));
    const size_t early = site.prng().Below(kRestingDocuments);
    for (size_t n = 0; n < kRestingDocuments; ++n) {
      if (n == early) {
        Link link(site, site.prng().Below(site.settings().layout.shards));
        link.Call(
            "FT.CREATE idx PREFIX 1 d: SCHEMA kind TAG n NUMERIC v VECTOR FLAT 6 TYPE UINT8 "
            "DIM 1 DISTANCE_METRIC L2 text TEXT");
        link.Call("FT.CREATE ranks PREFIX 1 d: SCHEMA about TEXT");
      }
      Words document = Document(RestingKey(n), "rests", static_cast<int>(n));
      document.insert(document.end(), {"about", About(n)});
      Write(links, n, document);
    }
  }

  void Play() {
    site_.Together(1 + kSearchWriters + kSearchReaders, [this](size_t role) {
      if (role == 0) return Disturb();
      Links links = cluster_.NewLinks();
      while (!over_) {
        role <= kSearchWriters ? Change(links, role) : Query(links);
        // Dense when a disturbance begins; a long wait costs few commands.
        site_.Sleep(Duration::Nanos((site_.Now() - began_).ns / 12 + 1000));
      }
    });
    site_.Judge(CheckId::kRepliesTrue, answered_ > 0 ? "" : "no query was answered");
  }

 private:
  using Links = MovingCluster::Links;
  struct History {
    std::vector<std::optional<int>> states = {std::nullopt};
    size_t settled = 0;  // the last state that was acknowledged
  };

  static std::string RestingKey(size_t n) { return fmt::format("d:{}r{}", SearchTag(n), n); }
  static Words Document(const std::string& key, const std::string& kind, int n) {
    return {"HSET", key,
            "kind", kind,
            "n",    std::to_string(n),
            "v",    std::string(1, static_cast<char>(n)),
            "text", kind + (n <= kMatchingMax ? " low before high" : " high before low")};
  }
  // Has n + 1 words. Every fifth has the rare one.
  static std::string About(size_t n) {
    std::string text = n % 5 == 0 ? "rare" : "usual";
    for (size_t i = 0; i < n; ++i) text += " filling";
    return text;
  }

  // ---- writers ----

  void Write(Links& links, size_t number, const Words& command) {
    const Reply reply = cluster_.Call(links, number % kSearchTags, command);
    if (reply.IsError()) site_.Abort(CheckId::kErrorsJustified, reply.text);
  }

  void Change(Links& links, size_t writer) {
    const size_t number = writer * kKeysOfWriter + site_.prng().Below(kKeysOfWriter);
    const std::string key = fmt::format("d:{}w{}", SearchTag(number), number);
    History& history = histories_[key];
    const uint64_t choice = site_.prng().Below(40);
    const auto n = static_cast<int>(site_.prng().Below(100));
    history.states.push_back(choice < 4 ? std::nullopt : std::optional(n));
    Write(links, number,
          choice == 0  ? Words{"PEXPIRE", key, "1"}
          : choice < 4 ? Words{"DEL", key}
                       : Document(key, "moves", n));
    if (choice == 0) site_.Sleep(Duration::Millis(3));
    history.settled = history.states.size() - 1;
  }

  // ---- readers ----

  // Returns nullopt if the query failed for a cause that is there.
  std::optional<Reply> Ask(Links& links, const Words& query) {
    std::optional<Reply> reply = cluster_.AskAnyNode(links, query);
    answered_ += reply ? 1 : 0;
    return reply;
  }

  void Expect(Links& links, const Words& query, const std::string& expected) {
    const std::optional<Reply> reply = Ask(links, query);
    if (!reply) return;
    site_.Judge(CheckId::kRepliesTrue, FlatText(*reply) == expected
                                           ? ""
                                           : fmt::format("{} replied '{}', not '{}'", Shown(query),
                                                         FlatText(*reply), expected));
  }

  void Query(Links& links) {
    const size_t from = site_.prng().Below(kRestingDocuments - 8);
    const size_t count = kRestingDocuments - from;
    switch (site_.prng().Below(16)) {
      case 0:
        return Expect(
            links, Args("FT.SEARCH idx @kind:{{rests}} SORTBY n LIMIT {} 2 NOCONTENT", from),
            fmt::format("{} {} {}", kRestingDocuments, RestingKey(from), RestingKey(from + 1)));
      case 1:  // the three nearest to 0, the farthest of them first
        return Expect(
            links,
            {"FT.SEARCH", "idx", fmt::format("@kind:{{rests}} @n:[{} inf]=>[KNN 3 @v $q]", from),
             "PARAMS", "2", "q", std::string(1, '\0'), "SORTBY", "n", "DESC", "LIMIT", "0", "1",
             "NOCONTENT"},
            "3 " + RestingKey(from + 2));
      case 2:
        return Expect(
            links,
            Args("FT.AGGREGATE idx @kind:{{rests}} FILTER @n>={} GROUPBY 0 REDUCE COUNT 0 AS c "
                 "REDUCE SUM 1 @n AS s REDUCE MIN 1 @n AS m",
                 from),
            fmt::format("1 c {} s {} m {}", count, count * (from + kRestingDocuments - 1) / 2,
                        from));
      case 3:
        return Expect(links, Args("FT.AGGREGATE idx @kind:{{rests}} SORTBY 1 @n LIMIT {} 2", from),
                      fmt::format("{} n {} n {}", kRestingDocuments, from, from + 1));
      case 4:  // the shortest rank first
        return Expect(links, Args("FT.SEARCH ranks rare|none LIMIT {} 1 NOCONTENT", from / 5),
                      fmt::format("{} {}", kRareDocuments, RestingKey(from / 5 * 5)));
      case 5:
        return Expect(
            links,
            Args("FT.AGGREGATE ranks rare ADDSCORES LOAD 1 @n LIMIT {} 1 GROUPBY 1 @n", from / 5),
            fmt::format("1 n {}", from / 5 * 5));
      case 6:  // the rare word comes first, and then the shorter text
        return Expect(
            links, Args("FT.SEARCH ranks filling|rare SORTBY about LIMIT {} 1 NOCONTENT", from / 5),
            fmt::format("{} {}", kRestingDocuments, RestingKey(from / 5 * 5)));
      case 7:
        return Expect(links,
                      Args("FT.SPELLCHECK ranks rare|zebre TERMS INCLUDE {}words", SearchTag(0)),
                      "TERM zebre 0 zebra");
      case 8:
        return Expect(
            links,
            Args("FT.AGGREGATE idx @kind:{{rests}} FILTER @n>={0}&&@n<{0}+3 GROUPBY 0 REDUCE AVG 1 "
                 "@n AS a "
                 "REDUCE STDDEV 1 @n AS d REDUCE QUANTILE 2 @n 1 AS q REDUCE TOLIST 1 @kind AS l "
                 "REDUCE FIRST_VALUE 3 @n BY @n AS f REDUCE RANDOM_SAMPLE 2 @kind 2 AS s",
                 from),
            fmt::format("1 a {} d 1 q {} l rests f {} s rests rests", from + 1, from + 2, from));
      default:
        return QueryMoving(links);
    }
  }

  void QueryMoving(Links& links) {
    std::map<std::string, size_t> first_states;
    for (const auto& [key, history] : histories_) first_states[key] = history.settled;
    const std::string query = site_.prng().OneIn(2)
                                  ? fmt::format("@kind:{{moves}} @n:[0 {}]", kMatchingMax)
                                  : "moving \"low before\"";
    const std::optional<Reply> reply =
        Ask(links, {"FT.SEARCH", "idx", query, "RETURN", "1", "n", "LIMIT", "0", "100"});
    if (!reply) return;
    std::map<std::string, int> found;
    std::string wrong;
    for (size_t at = 1; at + 1 < reply->elements.size(); at += 2) {
      const std::string& key = reply->elements[at].text;
      const int n = std::stoi(reply->elements[at + 1].elements.at(1).text);
      if (!found.emplace(key, n).second) wrong = key + " comes twice";
      if (n > kMatchingMax) wrong = key + " does not match";
    }
    if (reply->elements[0].text != std::to_string(found.size())) wrong = "the total is wrong";
    for (const auto& [key, history] : histories_) {
      const auto first = history.states.begin() + static_cast<ptrdiff_t>(first_states[key]);
      const auto matches = [](std::optional<int> n) { return n && *n <= kMatchingMax; };
      if (!found.contains(key)) {
        if (std::all_of(first, history.states.end(), matches)) wrong = key + " is missing";
      } else if (std::find(first, history.states.end(), found[key]) == history.states.end()) {
        wrong = key + " is stale";
      }
    }
    site_.Judge(CheckId::kRepliesTrue, wrong.empty() ? "" : wrong + " in: " + FlatText(*reply));
  }

  // Waits, because a node's statistics include the keys of a slot that it has given away until it has deleted them.
  void AwaitScores() {
    constexpr double kAll = kRestingDocuments;
    constexpr double kAverageLength = (kAll + 1) / 2;
    const double idf = std::log(1 + (kAll - kRareDocuments + 0.5) / (kRareDocuments + 0.5));
    const double expected = idf * 2.2 / (1 + 1.2 * (0.25 + 0.75 / kAverageLength));
    Link link(site_, site_.prng().Below(site_.nodes()), Link::Errors::kAllPass);
    site_.Await(CheckId::kRepliesTrue, Duration::Seconds(3), [&] {
      const Reply reply = link.Call("FT.SEARCH ranks rare LIMIT 0 1 NOCONTENT WITHSCORES");
      const bool right = reply.elements.size() == 3 &&
                         std::abs(std::stod(reply.elements[2].text) - expected) < 1e-9;
      return right ? "" : "the best score is not that of one server: " + FlatText(reply);
    });
  }

  // ---- disturbances ----

  void Disturb() {
    for (int64_t round = 0; round < site_.settings().rounds; ++round) {
      cluster_.AwaitReplicas();
      began_ = site_.Now();
      site_.Sleep(Duration::Millis(1));
      const size_t tag = site_.prng().Below(kSearchTags);
      Link(site_, cluster_.PrimaryOf(tag), Link::Errors::kAllPass)
          .Call(site_.Pick({"BGSAVE", "BGREWRITEAOF", "PING"}));
      const uint64_t choice = site_.prng().Below(6);
      if (choice < 4) {
        cluster_.MoveSlot(tag, /*by_key=*/choice % 2 == 0, [this] { began_ = site_.Now(); });
      } else {
        cluster_.FailOver(tag, /*kills=*/choice == 4, Args("FT.SEARCH idx * LIMIT 0 0"));
      }
    }
    over_ = true;
    AwaitScores();
  }

  Site& site_;
  MovingCluster cluster_;
  std::map<std::string, History> histories_;
  size_t answered_ = 0;
  Instant began_ = site_.Now();
  bool over_ = false;
};

}  // namespace

void SearchCluster(Site& site) { SearchClusterDrill(site).Play(); }

}  // namespace norn::scenarios::workloads
