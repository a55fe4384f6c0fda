// Queries that are long enough to release their index for writes and resume (engine/search/base/stretch.h), on a cluster whose slots move.
//
// Resting documents must give exact replies. Writers delete two other keys and add them again, which swaps their numbers in the index:
// one may so move from the part that a query has passed to the part ahead of it, and must still come at most once.

#include <set>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/moving_cluster.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kLongTags = 4;  // the last has only one resting document, and moves key by key
constexpr size_t kLongDocuments = 400;
constexpr size_t kLongWriters = 3;
constexpr size_t kLongQueriesPerRound = 6;

class SearchLongQueriesDrill {
 public:
  explicit SearchLongQueriesDrill(Site& site) : site_(site), cluster_(site, kLongTags) {
    // Each condition costs a step for each document. They are all true.
    for (int i = 0; i < 400; ++i) slow_ += fmt::format("@n>-{} ", 1 + i);
    Link(site, 0).Call(
        "FT.CREATE idx SCHEMA kind TAG n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC "
        "L2");
    std::vector<Commands> writes(kLongTags);
    for (size_t tag = 0; tag < kLongWriters; ++tag) writes[tag].push_back(Moving(tag, "first"));
    for (size_t n = 0; n < kLongDocuments; ++n) {
      const std::string vector = {static_cast<char>(n % 20), static_cast<char>(n / 20)};
      writes[TagOf(n)].push_back(
          {"HSET", RestingKey(n), "kind", "rests", "n", std::to_string(n), "v", vector});
    }
    for (size_t tag = 0; tag < kLongWriters; ++tag) writes[tag].push_back(Moving(tag, "last"));
    for (size_t tag = 0; tag < kLongTags; ++tag) {
      Link(site, cluster_.PrimaryOf(tag)).Pipeline(writes[tag]);
    }
  }

  void Round() {
    bool asking = true;
    site_.Together(kLongWriters + 2, [&](size_t role) {
      MovingCluster::Links links = cluster_.NewLinks();
      while (role < kLongWriters && asking) Swap(links, role);
      if (role == kLongWriters && site_.prng().OneIn(2)) {
        const size_t tag = site_.prng().Below(kLongTags);
        cluster_.MoveSlot(tag, /*by_key=*/tag == kLongTags - 1, [] {});
      }
      if (role <= kLongWriters) return;
      for (size_t i = 0; i < kLongQueriesPerRound; ++i) Query(links);
      ReadByCursor(links);
      asking = false;
    });
    site_.Sleep(Duration::Millis(100));  // a slot cannot move back before its source has deleted it
  }

 private:
  static size_t TagOf(size_t n) { return n == 0 ? kLongTags - 1 : n % (kLongTags - 1); }
  static std::string RestingKey(size_t n) {
    return fmt::format("{}r{}", MovingCluster::Tag(TagOf(n)), n);
  }
  static Words Moving(size_t tag, std::string_view name) {
    return Args("HSET {}{} kind moves n 0", MovingCluster::Tag(tag), name);
  }

  // Takes one pipeline, to be quick beside a query. If its slot has moved, the keys stay as they are.
  void Swap(MovingCluster::Links& links, size_t tag) {
    Words first = Moving(tag, "first"), last = Moving(tag, "last");
    if (site_.prng().OneIn(2)) std::swap(first, last);
    links[cluster_.PrimaryOf(tag)].Pipeline({{"DEL", first[1]}, {"DEL", last[1]}, first, last});
  }

  Reply Ask(MovingCluster::Links& links, std::string_view command, const std::string& query,
            Words options) {
    options.insert(options.begin(), {std::string(command), "idx", slow_ + query});
    return cluster_.AskAnyNode(links, options).value_or(Reply());
  }

  void Expect(const Reply& reply, const std::string& expected) {
    const std::string text = FlatText(reply);
    site_.Judge(
        CheckId::kRepliesTrue,
        text == expected ? "" : fmt::format("a long query replied '{}', not '{}'", text, expected));
  }

  void Query(MovingCluster::Links& links) {
    const size_t n = site_.prng().Below(kLongDocuments);
    switch (site_.prng().Below(6)) {
      case 0:
        return Expect(
            Ask(links, "FT.SEARCH", "@kind:{rests}", Args("SORTBY n LIMIT {} 1 NOCONTENT", n)),
            fmt::format("{} {}", kLongDocuments, RestingKey(n)));
      case 1:
        return Expect(
            Ask(links, "FT.AGGREGATE", "@kind:{rests}", Args("GROUPBY 0 REDUCE SUM 1 @n AS sum")),
            fmt::format("1 sum {}", kLongDocuments * (kLongDocuments - 1) / 2));
      case 2:
        return Expect(Ask(links, "FT.SEARCH", "=>[KNN 1 @v $q]",
                          {"NOCONTENT",
                           "PARAMS",
                           "2",
                           "q",
                           {static_cast<char>(n % 20), static_cast<char>(n / 20)}}),
                      "1 " + RestingKey(n));
      default:
        return JudgeKeys(Ask(links, "FT.SEARCH", "", Args("NOCONTENT LIMIT 0 1000")));
    }
  }

  // The rows are so long that the cursor gathers the slots in several reads.
  void ReadByCursor(MovingCluster::Links& links) {
    Link& link = links[site_.prng().Below(links.size())];
    Words query =
        Args("FT.AGGREGATE idx * LOAD 1 __key WITHCURSOR COUNT {}", site_.prng().Between(20, 200));
    query.insert(query.end(), {"APPLY", "'" + std::string(4096, 'x') + "'", "AS", "padding"});
    Reply batch = link.Call(query);
    Reply keys;
    keys.elements.emplace_back();
    for (; !batch.IsError();
         batch = link.Call(Args("FT.CURSOR READ idx {}", batch.elements[1].text))) {
      for (const Reply& row : batch.elements.at(0).elements) {
        if (!row.elements.empty()) keys.elements.push_back(row.elements.at(1));
      }
      if (batch.elements.at(1).text != "0") continue;
      keys.elements[0].text = std::to_string(keys.elements.size() - 1);
      return JudgeKeys(keys);
    }
    site_.JudgeError(link.node(), batch.text);
  }

  void JudgeKeys(const Reply& reply) {
    std::set<std::string> keys;
    std::string wrong;
    for (size_t at = 1; at < reply.elements.size(); ++at) {
      if (!keys.insert(reply.elements[at].text).second)
        wrong = reply.elements[at].text + " comes twice";
    }
    for (size_t n = 0; n < kLongDocuments; ++n) {
      if (!keys.contains(RestingKey(n))) wrong = RestingKey(n) + " is missing";
    }
    if (wrong.empty() && reply.elements[0].text != std::to_string(keys.size()))
      wrong = "the total is wrong";
    site_.Judge(CheckId::kRepliesTrue,
                wrong.empty() ? "" : "in the reply of a long query, " + wrong);
  }

  Site& site_;
  MovingCluster cluster_;
  std::string slow_;
};

}  // namespace

void SearchLongQueries(Site& site) {
  SearchLongQueriesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
