// One pipeline changes a document, reads all of them, queries the index, and reads them again. No other client writes them, so the
// query must agree with each document that both readings show alike.

#include <algorithm>
#include <array>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kDocuments = 6;
constexpr int64_t kNumberMax = 9;
constexpr Duration kDocumentTimeout = Duration::Seconds(1);
constexpr Duration kDocumentPause = Duration::Millis(40);

// Of the key '#', each one command or two; '@' is another key.
constexpr auto kDocumentChanges = std::to_array<std::array<std::string_view, 2>>({
    {"HSET # n 0|1|2|3|4|5|6|7|8|9"},
    {"HSET # n 0|1|2|3|4|5|6|7|8|9 other x"},
    {"HINCRBY # n 1|-1"},
    {"DEL #"},
    {"HDEL # n"},
    {"COPY # @ REPLACE"},
    {"PEXPIRE # 1|30|100"},
    {"PEXPIRE # 30|100", "PERSIST #"},
    {"PEXPIRE # 30", "PEXPIRE # 60000"},
    {"HPEXPIRE # 1|30|100 FIELDS 1 n"},
    {"HPEXPIRE # 30|100 FIELDS 1 n", "HPERSIST # FIELDS 1 n"},
});

class DocumentWatch {
 public:
  explicit DocumentWatch(Stage& stage)
      : stage_(stage),
        site_(stage.site),
        tag_client_(site_, kDocumentTimeout, connection::kProtocol | connection::kUser) {}

  void Round() {
    if (!defined_) return Define();
    Commands commands = DrawChange();
    // A cluster refuses that in a transaction.
    if (!site_.is_cluster() && site_.prng().OneIn(8)) ChangeCatalogInSameTransaction(&commands);
    if (site_.prng().OneIn(60)) commands.push_back({"DEBUG", "RELOAD"});
    const size_t first = commands.size();
    const int64_t least = site_.prng().Between(-2, kNumberMax / 2);
    Words query = Args("FT.SEARCH documents @n:[{}~+inf] NOCONTENT LIMIT 0 1000", least);
    const bool by_cursor = site_.prng().OneIn(4);
    if (by_cursor) {
      query = Args("FT.AGGREGATE documents @n:[{}~+inf] LOAD 1 __key WITHCURSOR COUNT 1000", least);
    }
    if (site_.is_cluster() && site_.prng().OneIn(2)) query.emplace_back("LOCALONLY");
    for (size_t i = 0; i < 2 * kDocuments; ++i) {
      if (i == kDocuments) commands.push_back(stage_.Expand(query));
      commands.push_back({"HGET", KeyOf(i % kDocuments), "n"});
    }
    const Answer answer = tag_client_.Try(kWatchedTag, commands);
    // What was left behind may still run.
    if (answer.sent && !answer.answered()) ++generation_;
    if (answer.error().find("ndex") != std::string_view::npos) defined_ = false;
    if (answer.answered() && answer.error().empty()) Judge(answer, first, least, by_cursor);
  }

 private:
  std::string Prefix() const { return stage_.tags[kWatchedTag] + "document"; }
  std::string KeyOf(size_t i) const { return fmt::format("{}{}.{}", Prefix(), generation_, i); }

  // Outside a cluster, the workload also waits for the backfill, because a transaction does not.
  void Define() {
    const Words create = Args(
        "FT.CREATE documents ON HASH PREFIX 1 {} SCHEMA n NUMERIC other VECTOR HNSW 6 TYPE UINT8 "
        "DIM 1 DISTANCE_METRIC L2",
        Prefix());
    Commands commands = {{"DEL", Prefix()}, create};
    if (!site_.is_cluster()) commands.push_back({"FT.INFO", "documents"});
    const Answer answer = tag_client_.Try(kWatchedTag, commands);
    if (!answer.answered() || answer.replies[0].IsError()) return;
    defined_ = site_.is_cluster() ||
               FlatText(answer.replies.back()).find(" indexing 0") != std::string::npos;
  }

  Commands DrawChange() {
    const size_t one = site_.prng().Below(kDocuments);
    const size_t other = (one + 1 + site_.prng().Below(kDocuments - 1)) % kDocuments;
    Commands commands;
    for (const std::string_view form :
         kDocumentChanges[site_.prng().Below(kDocumentChanges.size())]) {
      if (form.empty()) continue;
      Words& words = commands.emplace_back(DrawForm(form, site_.prng(), site_.nodes()));
      std::ranges::replace(words, std::string("#"), KeyOf(one));
      std::ranges::replace(words, std::string("@"), KeyOf(other));
    }
    return commands;
  }

  void ChangeCatalogInSameTransaction(Commands* commands) const {
    commands->insert(commands->begin(), {"MULTI"});
    commands->push_back(Args("FT.ALIASUPDATE documents{} documents", site_.prng().Below(2)));
    commands->push_back({"EXEC"});
  }

  void Judge(const Answer& answer, size_t first, int64_t least, bool by_cursor) {
    std::vector<Reply> found = answer.replies[first + kDocuments].elements;
    if (by_cursor) {
      found = std::vector<Reply>(found.at(0).elements);
      for (Reply& row : found) row.text = row.elements.empty() ? "" : row.elements.back().text;
    }
    for (size_t i = 0; i < kDocuments; ++i) {
      const std::string& value = answer.replies[first + i].text;
      if (value != answer.replies[first + kDocuments + 1 + i].text) continue;
      const bool matches = ParseInt64(value).value_or(INT64_MIN) >= least;
      const bool is_found = std::ranges::find(found, KeyOf(i), &Reply::text) != found.end();
      site_.Judge(
          CheckId::kRepliesTrue,
          matches == is_found
              ? ""
              : fmt::format("index: node{} {} {} for n >= {}, and its n is \"{}\"", answer.node,
                            is_found ? "finds" : "does not find", KeyOf(i), least, value));
    }
  }

  Stage& stage_;
  Site& site_;
  TagClient tag_client_;
  bool defined_ = false;
  uint64_t generation_ = 0;
};

}  // namespace

void WatchDocuments(Stage& stage) {
  for (DocumentWatch watch(stage); !stage.ended; stage.site.Sleep(kDocumentPause)) watch.Round();
}

}  // namespace norn::scenarios::workloads
