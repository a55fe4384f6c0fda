// Every form of query on one primary and its replica. Each document is stored twice, as a hash and as JSON, with an index for each.
//
// A model says which documents match, and what reducers, neighbours and completions are. Replies that it does not compute (scores,
// snippets, plans) must be the same at the primary, at the replica, and after a restart, which rebuilds the indexes in another order.

#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int kArticles = 30;
constexpr std::string_view kArticleWords[] = {"running", "runs",   "river", "rover", "driver",
                                              "Straße",  "東京都", "train", "the"};
constexpr std::string_view kArticleColors[] = {"red", "green", "dark red"};
constexpr std::string_view kArticleIndexes[] = {"hashes", "documents"};

struct Article {
  bool Has(std::string_view word) const { return std::ranges::count(words, word) > 0; }
  // Returns whether `second` follows `first`, with at most `slop` words between them that are no stop words.
  bool Follows(std::string_view first, std::string_view second, size_t slop) const {
    std::vector<std::string_view> kept;
    for (const std::string_view word : words) {
      if (word != "the")
        kept.insert(kept.end(), word == "東京都" ? 2 : 1, word);  // it is two pairs
    }
    for (size_t i = 0; i < kept.size(); ++i) {
      for (size_t j = i + 1; j < kept.size() && j <= i + 1 + slop; ++j) {
        if (kept[i] == first && kept[j] == second) return true;
      }
    }
    return false;
  }

  int n = 0;               // also its latitude
  std::string_view color;  // "": none
  std::vector<std::string_view> words;
  std::vector<int> vector;
};

struct ArticleQuery {
  std::string_view text;
  bool (*matches)(const Article& a);
};

// clang-format off
constexpr ArticleQuery kArticleQueries[] = {
    {"run", [](const Article& a) { return a.Has("running") || a.Has("runs"); }},
    {"\"runs\" | STRASSE", [](const Article& a) { return a.Has("runs") || a.Has("Straße"); }},
    {"railway -@text:river", [](const Article& a) { return a.Has("train") && !a.Has("river"); }},
    {"\"river train\"", [](const Article& a) { return a.Follows("river", "train", 0); }},
    {"(river rover)=>{$slop: 1; $inorder: true; $weight: 2}", [](const Article& a) { return a.Follows("river", "rover", 1); }},
    {"(river rover)=>{$slop: 0}", [](const Article& a) { return a.Follows("river", "rover", 0) || a.Follows("rover", "river", 0); }},
    {"ri* | *ain", [](const Article& a) { return a.Has("river") || a.Has("train"); }},
    {"*rive* ~train", [](const Article& a) { return a.Has("river") || a.Has("driver"); }},
    {"w'r?v*r'", [](const Article& a) { return a.Has("river") || a.Has("rover"); }},
    {"%rvier%", [](const Article& a) { return a.Has("river"); }},
    {"京都 | $word", [](const Article& a) { return a.Has("東京都") || a.Has("rover"); }},
    {"@text:''", [](const Article& a) { return a.words.empty(); }},
    {"@color:{dark\\ red | \"GREEN\"}", [](const Article& a) { return a.color == "dark red" || a.color == "green"; }},
    {"@color:({*red} -{w'd?rk*'})", [](const Article& a) { return a.color == "red"; }},
    {"ismissing(@color) | @color:{gr*}", [](const Article& a) { return a.color.empty() || a.color == "green"; }},
    {"@n:[(3 $limit] @n!=7 river", [](const Article& a) { return a.n > 3 && a.n <= 9 && a.n != 7 && a.Has("river"); }},
    {"@place:[10 12 250 km]", [](const Article& a) { return a.n >= 10 && a.n <= 14; }}};

constexpr std::pair<std::string_view, std::string_view> kKnownExpressions[] = {
    {"-(1 + 2 * 3 - 4 / 2) % 3 + 2 ^ 3", "6"}, {"(1 < 2) + (2 <= 2) + (1 > 2) + (1 >= 2) + ('1' == 1) + (1 != 2)", "4"},
    {"!(1 && 0) || NULL", "1"}, {"abs(-2) + ceil(0.5) + floor(1.5) + sqrt(9) + log2(8) + log(exp(0))", "10"},
    {"case(exists(NULL), 'a', to_str(to_number('7')))", "7"}, {"concat(upper('é'), lower('ДA'), strlen('abc'))", "Éдa3"},
    {"format('%s%%%s', substr('hello', -3, 2), contains('aaa', 'aa') + startswith('ab', 'a'))", "ll%3"},
    {"split('a, b;c', ',;')", "a b c"}, {"floor(geodistance('0,0', 0, 1) / 1000)", "111"},
    {"timefmt(86400 * 365 + 3661)", "1971-01-01T01:01:01Z"},
    {"timefmt(1e9, '%a %A %b %B %e %y %j %u %w %I%p %R %D %s %z')", "Sun Sunday Sep September  9 01 252 7 0 01AM 01:46 09/09/01 1000000000 +0000"},
    {"parsetime('Sun, 9 September 01 01:46:40', '%a, %d %B %y %T')", "1000000000"}, {"parsetime('1970-01-02T00:00:01Z')", "86401"},
    {"concat(year(1e9), monthofyear(1e9), dayofmonth(1e9), dayofweek(1e9), dayofyear(1e9))", "2001890251"},
    {"minute(90061) + hour(90061) + day(90061) + month(90061)", "266460"}};

// Their replies are compared between copies. Each has an order that does not depend on the numbers of documents.
constexpr std::string_view kComparedQueries[] = {
    "FT.SEARCH {} run|ri*|%rover% WITHSCORES EXPLAINSCORE SORTBY n DESC WITHSORTKEYS LIMIT 1 20",
    "FT.SEARCH {} river|train|run SCORER BM25 WITHSCORES EXPLAINSCORE NOCONTENT SORTBY n",
    "FT.SEARCH {} river|(train|run) SCORER DISMAX WITHSCORES NOCONTENT SORTBY n",
    "FT.SEARCH {} river SCORER TFIDF.DOCNORM VERBATIM INFIELDS 1 text WITHSCORES EXPLAINSCORE NOCONTENT SORTBY n",
    "FT.SEARCH {} 京都|run|%rover%|*ain RETURN 1 text HIGHLIGHT FIELDS 1 text TAGS [ ] SORTBY n",
    "FT.SEARCH {} river RETURN 3 text AS t SUMMARIZE FRAGS 2 LEN 2 SEPARATOR / HIGHLIGHT SORTBY n DIALECT 3",
    "FT.SEARCH {} river,train SLOP 2 INORDER LANGUAGE german FILTER n 2 20 GEOFILTER place 10 9 900 mi NOCONTENT SORTBY place",
    "FT.AGGREGATE {} * LOAD * APPLY split(@color,'e') AS part GROUPBY 1 @part REDUCE TOLIST 1 @n REDUCE COUNT_DISTINCT 1 @color",
    "FT.AGGREGATE {} train ADDSCORES SCORER TFIDF LOAD 3 @__key AS key FILTER @n>1 SORTBY 4 @__score DESC @n ASC MAX 5",
    "FT.EXPLAIN {} (@n:[1]|-run)(~ri*|%rover%|*a*|w'a?')(@color:{{a*|*b}}|ismissing(@color))\"river,train\"",
    "FT.EXPLAINCLI {} river,train SLOP 1",
    "FT.SPELLCHECK {} rivar|runs|trian|zebre|okapi DISTANCE 2 TERMS INCLUDE animals TERMS EXCLUDE animals",
    "FT.TAGVALS {} color", "FT.SYNDUMP {}", "FT.ALIASLIST {}", "FT._LIST", "FT.DICTDUMP animals", "FT.CONFIG GET *",
    "FT.SUGGET titles ab FUZZY WITHSCORES WITHPAYLOADS MAX 7"};
// clang-format on

class SearchQueriesDrill {
 public:
  explicit SearchQueriesDrill(Site& site)
      : site_(site),
        primary_(site, 0),
        of_bytes_(site.prng().OneIn(2)),
        dimensions_(of_bytes_ ? 128 : 24) {
    const char* const text_option = site.Pick({"WITHSUFFIXTRIE", "SORTABLE"});
    const char* const algorithm = site.Pick({"FLAT", "HNSW"});
    const std::string schema = fmt::format(
        "SCHEMA {{0}}n AS n NUMERIC {{0}}color AS color TAG INDEXMISSING SORTABLE {{0}}place AS "
        "place GEO "
        "{{0}}text AS text TEXT WEIGHT 1.5 INDEXEMPTY {} {{0}}v AS v VECTOR {} 6 TYPE {} DIM {} "
        "DISTANCE_METRIC L2",
        text_option, algorithm, of_bytes_ ? "UINT8" : "FLOAT32", dimensions_);
    primary_.Call("FT.CREATE hashes PREFIX 1 h: FILTER @n>=0 " +
                  fmt::format(fmt::runtime(schema), ""));
    primary_.Call("FT.CREATE documents ON JSON PREFIX 1 j: SCORE_FIELD $.n " +
                  fmt::format(fmt::runtime(schema), "$."));
    for (const std::string_view index : kArticleIndexes) {
      primary_.Call(Args("FT.SYNUPDATE {} transport train railway", index));
      primary_.Call(Args("FT.ALIASADD all-{0} {0}", index));
    }
    primary_.Call("FT.DICTADD animals zebra okapi yak");
    primary_.Call("FT.DICTDEL animals yak");
  }

  void Round() {
    for (int i = 0; i < kArticles; ++i) ChangeArticle();
    ChangeSuggestions();
    AwaitReplica(site_, 0, 1);
    Link link(site_, site_.prng().Below(2));
    for (const std::string_view index : kArticleIndexes) {
      JudgeMatches(link, index);
      JudgeVectors(link, index);
      JudgeReducers(link, index);
    }
    JudgeSuggestions(link);
    const int protocol = site_.Pick({2, 3});
    const std::vector<Reply> original = ComparedReplies(0, protocol);
    Compare(original, ComparedReplies(1, protocol), "at the replica");
    if (site_.Option("appendonly", "no") == "yes") primary_.Call("BGREWRITEAOF");
    AwaitFiles(primary_, site_);
    CompareAfterRestart(site_);
    Compare(original, ComparedReplies(0, protocol), "after a restart");
  }

  void JudgeExpressions() {
    primary_.Call("HSET h:last n 99");
    for (const auto& [expression, value] : kKnownExpressions) {
      Expect(primary_,
             {"FT.AGGREGATE", "hashes", "@n:[99]", "APPLY", std::string(expression), "AS", "x"},
             fmt::format("1 x {}", value));
    }
    primary_.Call("FT.DROPINDEX hashes DD");
    Expect(primary_, Args("KEYS h:*"), "");
    CompareReplicas(site_);
  }

 private:
  std::vector<int> DrawElements() {
    std::vector<int> elements(dimensions_);
    for (int& element : elements) element = static_cast<int>(site_.prng().Below(256));
    return elements;
  }

  std::string BlobOf(const std::vector<int>& elements) const {
    std::string blob;
    for (const int element : elements) {
      const auto number = static_cast<float>(element);
      if (of_bytes_) blob += static_cast<char>(element);
      if (!of_bytes_) blob.append(reinterpret_cast<const char*>(&number), sizeof(number));
    }
    return blob;
  }

  void ChangeArticle() {
    const int n = static_cast<int>(site_.prng().Below(kArticles));
    const std::string hash_key = fmt::format("h:{}", n), json_key = fmt::format("j:{}", n);
    if (articles_.erase(n) > 0 && site_.prng().OneIn(3)) {
      primary_.Call(Words{"DEL", hash_key, json_key});
      return;
    }
    Article& a = articles_[n];
    a.n = n;
    a.vector = DrawElements();
    if (!site_.prng().OneIn(4))
      a.color = kArticleColors[site_.prng().Below(std::size(kArticleColors))];
    a.words.resize(site_.prng().Below(9));
    for (std::string_view& word : a.words)
      word = kArticleWords[site_.prng().Below(std::size(kArticleWords))];
    const std::string text = fmt::format("{}", fmt::join(a.words, ", "));
    const std::string color = a.color.empty() ? "null" : fmt::format("[\"{}\"]", a.color);
    primary_.Pipeline(
        {{"HSET", hash_key, "n", std::to_string(n), "place", fmt::format("10,{}", n), "text", text,
          "v", BlobOf(a.vector)},
         a.color.empty() ? Words{"HDEL", hash_key, "color"}
                         : Words{"HSET", hash_key, "color", std::string(a.color)},
         {"JSON.SET", json_key, "$",
          fmt::format(R"({{"n":{0},"color":{1},"place":"10,{0}","text":"{2}","v":[{3}]}})", n,
                      color, text, fmt::join(a.vector, ","))}});
  }

  void ChangeSuggestions() {
    Commands commands;
    while (commands.size() < 250) {
      std::string text(1 + site_.prng().Below(6), ' ');
      for (char& letter : text) letter = site_.Pick({'a', 'b', 'c', 'd'});
      const auto weight = static_cast<int>(site_.prng().Below(100));
      const uint64_t choice = site_.prng().Below(5);
      int& kept = suggestions_[text];
      kept = weight + (choice == 1 ? kept : 0);
      if (choice == 0) suggestions_.erase(text);
      commands.push_back(choice == 0 ? Args("FT.SUGDEL titles {}", text)
                                     : Args("FT.SUGADD titles {} {} {}", text, weight,
                                            choice == 1 ? "INCR" : "PAYLOAD p"));
    }
    commands.insert(commands.end(), {{"COPY", "titles", "copy"}, {"RENAME", "copy", "titles"}});
    primary_.Pipeline(commands);
  }

  void Expect(Link& link, const Words& command, const std::string& expected) {
    const std::string text = FlatText(link.Call(command));
    site_.Judge(CheckId::kRepliesTrue,
                text == expected
                    ? ""
                    : fmt::format("{} replied '{}', not '{}'", Shown(command), text, expected));
  }

  void JudgeMatches(Link& link, std::string_view index) {
    for (const ArticleQuery& query : kArticleQueries) {
      size_t total = 0;
      std::string keys;
      for (const auto& [n, article] : articles_) {
        if (!query.matches(article)) continue;
        ++total;
        keys += fmt::format(" {}:{}", index == "hashes" ? 'h' : 'j', n);
      }
      Words command = Args(
          "FT.SEARCH all-{} ? NOCONTENT SORTBY n LIMIT 0 99 PARAMS 4 word Rover limit 9", index);
      command[2] = query.text;
      Expect(link, command, std::to_string(total) + keys);
    }
  }

  void JudgeVectors(Link& link, std::string_view index) {
    const std::vector<int> asked = DrawElements();
    std::map<int, int> by_distance;
    for (const auto& [n, article] : articles_) {
      int distance = 0;
      for (size_t i = 0; i < dimensions_; ++i)
        distance += (asked[i] - article.vector[i]) * (asked[i] - article.vector[i]);
      if (!by_distance.emplace(distance, n).second) return;  // a tie has no certain order
    }
    if (by_distance.size() < 2) return;
    const auto [first_distance, first] = *by_distance.begin();
    const auto [second_distance, second] = *std::next(by_distance.begin());
    const Words params = {"PARAMS", "2", "q", BlobOf(asked)};
    for (const std::string& query :
         {std::string("*=>[KNN 2 @v $q AS d]"),
          fmt::format("@v:[VECTOR_RANGE {} $q]=>{{$YIELD_DISTANCE_AS: d}}", second_distance)}) {
      Words command = Args("FT.AGGREGATE {} ? LOAD 1 n SORTBY 1 @d", index);
      command[2] = query;
      command.insert(command.end(), params.begin(), params.end());
      Expect(link, command,
             fmt::format("2 d {} n {} d {} n {}", first_distance, first, second_distance, second));
    }
    // The second is in both rankings, and so wins by either way of fusing them.
    for (const std::string& how :
         {std::string("KNN 2 K 2 COMBINE RRF 2 CONSTANT 1"),
          fmt::format("RANGE 2 RADIUS {} FILTER * COMBINE LINEAR 4 ALPHA 1 BETA 0.1",
                      second_distance)}) {
      Words command = Args("FT.PROFILE {} HYBRID QUERY SEARCH @n:[{}] VSIM @v $q {} LOAD 1 @n",
                           index, second, how);
      command.insert(command.end(), params.begin(), params.end());
      const std::string rows = FlatText(link.Call(command).elements.at(0).elements.at(3));
      const bool has_score =
          index == "hashes" || second > 0;  // a JSON document's score is its number
      site_.Judge(CheckId::kRepliesTrue,
                  !has_score || rows == fmt::format("n {} n {}", second, first)
                      ? ""
                      : Shown(command) + " replied " + rows);
    }
  }

  void JudgeReducers(Link& link, std::string_view index) {
    std::map<std::string_view, std::vector<int>> groups;
    for (const auto& [n, article] : articles_) {
      if (!article.color.empty()) groups[article.color].push_back(n);
    }
    std::string expected, found;
    for (const auto& [color, numbers] : groups) {
      int sum = 0;
      for (const int n : numbers) sum += n;
      expected += fmt::format("c {} count {} sum {} min {} max {} median {} last {} ", color,
                              numbers.size(), sum, numbers.front(), numbers.back(),
                              numbers[(numbers.size() - 1) / 2], numbers.back());
    }
    Reply batch = link.Call(Args(
        "FT.AGGREGATE {} -ismissing(@color) LOAD 3 {} AS c GROUPBY 1 @c REDUCE COUNT 0 AS count "
        "REDUCE SUM 1 @n AS sum "
        "REDUCE MIN 1 @n AS min REDUCE MAX 1 @n AS max REDUCE QUANTILE 2 @n 0.5 AS median "
        "REDUCE FIRST_VALUE 4 @n BY @n DESC AS last SORTBY 1 @c WITHCURSOR COUNT 1 MAXIDLE 60000",
        index, index == "hashes" ? "color" : "$.color[0]"));
    for (;;) {
      const std::vector<Reply>& rows = batch.elements.at(0).elements;
      for (size_t at = 1; at < rows.size(); ++at) found += FlatText(rows[at]) + " ";
      if (batch.elements.at(1).text == "0") break;
      batch = link.Call(Args("FT.CURSOR READ {} {}", index, batch.elements[1].text));
    }
    site_.Judge(
        CheckId::kRepliesTrue,
        found == expected ? "" : fmt::format("a cursor gave '{}', not '{}'", found, expected));
    const std::string info = FlatText(link.Call(Args("FT.INFO {}", index)));
    const bool counts =
        info.find(fmt::format(" num_docs {} ", articles_.size())) != std::string::npos;
    site_.Judge(CheckId::kRepliesTrue, counts ? "" : "FT.INFO miscounts: " + info);
  }

  void JudgeSuggestions(Link& link) {
    Expect(link, Args("FT.SUGLEN titles"), std::to_string(suggestions_.size()));
    // A score is the weight over the root of 1 plus the letters beyond the prefix, so its square orders exactly.
    std::vector<std::pair<double, std::string>> ranked;
    for (const auto& [text, weight] : suggestions_) {
      if (text[0] == 'b')
        ranked.emplace_back(-1.0 * weight * weight / static_cast<double>(text.size()), text);
    }
    std::ranges::sort(ranked);
    if (ranked.size() < 2 || ranked[0].first == ranked[1].first) return;
    Expect(link, Args("FT.SUGGET titles B MAX 1"), ranked[0].second);
  }

  std::vector<Reply> ComparedReplies(size_t node, int protocol) {
    Link link(site_, node);
    link.Pipeline({Args("CLIENT SETINFO LIB-NAME redis-py"), Args("HELLO {}", protocol)});
    Commands commands;
    for (const std::string_view index : kArticleIndexes) {
      for (const std::string_view line : kComparedQueries)
        commands.push_back(SplitArgs(fmt::format(fmt::runtime(line), index)));
    }
    return link.Pipeline(commands);
  }

  void Compare(const std::vector<Reply>& original, const std::vector<Reply>& copy,
               std::string_view where) {
    for (size_t i = 0; i < original.size(); ++i) {
      site_.Judge(CheckId::kCopiesEqual,
                  original[i] == copy[i]
                      ? ""
                      : fmt::format("{}, {} replied '{}', not '{}'", where,
                                    kComparedQueries[i % std::size(kComparedQueries)],
                                    FlatText(copy[i]), FlatText(original[i])));
    }
  }

  Site& site_;
  Link primary_;
  const bool of_bytes_;
  const size_t dimensions_;
  std::map<int, Article> articles_;
  std::map<std::string, int> suggestions_;  // with their weights
};

}  // namespace

void SearchQueries(Site& site) {
  SearchQueriesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  drill.JudgeExpressions();
}

}  // namespace norn::scenarios::workloads
