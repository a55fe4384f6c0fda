// One contestant of ci/benchmarks/bench_text.py, which describes the files: norn's index, or Xapian if NORN_WITH_XAPIAN is defined.
//
//   text_bench norn|norn-counting|xapian rank|time DOCUMENTS QUERIES

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "engine/base/check.h"
#include "engine/search/request.h"
#include "engine/search/testing.h"
#include "engine/search/text/analyzer.h"
#include "engine/search/text/text_index.h"

#ifdef NORN_WITH_XAPIAN
#include <xapian.h>
#endif

namespace norn::search {
namespace {

using Lines = std::vector<std::string>;
// Returns the numbers of the best ten documents for a kind of query and its words.
using Searcher = std::function<Lines(const std::string& kind, const Lines& words)>;

double CpuSeconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

Lines ReadLines(const std::string& path) {
  FILE* const file = std::fopen(path.c_str(), "r");
  CHECK(file != nullptr);
  Lines lines(1);
  for (int c; (c = std::getc(file)) != EOF;) {
    c == '\n' ? void(lines.emplace_back()) : lines.back().push_back(static_cast<char>(c));
  }
  std::fclose(file);
  lines.pop_back();
  return lines;
}

Searcher BuildNorn(const Lines& documents, bool counts) {
  const Definition definition = *ParseDefinition(Line("idx MINSTEMSIZE 1 SCHEMA x TEXT").args());
  const auto index = std::make_shared<Index>(definition);
  Pace pace;
  for (size_t i = 0; i < documents.size(); ++i) {
    Document document;
    AddText(definition.fields[0], documents[i], &document.fields.emplace_back());
    index->Put(std::to_string(i), document, pace);
  }
  fmt::print("bytes {}\nwords {}\n", index->text()->UsedBytes(), index->text()->words());
  return [=](const std::string& kind, const Lines& words) {
    std::string query = fmt::format("{}", fmt::join(words, kind == "or" ? "|" : " "));
    if (kind == "phrase") query = '"' + query + '"';
    if (kind == "prefix") query += '*';
    const std::string_view args[] = {query, counts ? "WITHCOUNT" : "WITHOUTCOUNT"};
    Pace unlimited;
    WalkScratch scratch;
    Page page =
        FindPage(*index, ParseSearch(args, definition, {})->selection, 0, scratch, unlimited);
    Lines best;
    for (Hit& hit : page.hits) best.push_back(std::move(hit.key));
    return best;
  };
}

#ifdef NORN_WITH_XAPIAN
Searcher BuildXapian(const Lines& documents, const std::string& path) {
  const text::Analyzer analyzer(std::nullopt, std::nullopt);
  const Xapian::Stem stem("english");
  Xapian::WritableDatabase writable(path, Xapian::DB_CREATE_OR_OVERWRITE | Xapian::DB_NO_SYNC);
  for (const std::string& line : documents) {
    Xapian::Document document;
    Xapian::termpos position = 0;
    for (text::Tokenizer tokenizer(analyzer, line); tokenizer.Next();) {
      if (!analyzer.IsStopWord(tokenizer.word()))
        document.add_posting(stem(tokenizer.word()), ++position);
    }
    writable.add_document(document);
  }
  writable.close();
  Xapian::Enquire enquire{Xapian::Database(path)};
  enquire.set_weighting_scheme(Xapian::BM25Weight(1.2, 0, 1, 0.75, 0));
  return [=](const std::string& kind, Lines words) mutable {
    using Query = Xapian::Query;
    if (kind == "prefix") {
      enquire.set_query(Query(Query::OP_WILDCARD, words[0]));
    } else {
      for (std::string& word : words) word = stem(word);
      const Query::op op = kind == "or"       ? Query::OP_OR
                           : kind == "phrase" ? Query::OP_PHRASE
                                              : Query::OP_AND;
      enquire.set_query(Query(op, words.begin(), words.end()));
    }
    Lines best;
    for (const Xapian::docid doc : enquire.get_mset(0, 10)) best.push_back(std::to_string(doc - 1));
    return best;
  };
}
#else
Searcher BuildXapian(const Lines&, const std::string&) { return nullptr; }
#endif

void Measure(const Searcher& search, const std::map<std::string, std::vector<Lines>>& queries) {
  for (const auto& [kind, all] : queries) {
    double best = 1e9;
    for (const double began = CpuSeconds(); CpuSeconds() < began + 0.3;) {
      const double before = CpuSeconds();
      for (const Lines& words : all) CHECK(!search(kind, words).empty());
      best = std::min(best, CpuSeconds() - before);
    }
    fmt::print("{} {}\n", kind, best * 1e6 / static_cast<double>(all.size()));
  }
}

void Run(const Lines& args) {
  const Lines documents = ReadLines(args[2]);
  const double began = CpuSeconds();
  const Searcher search = args[0] == "xapian" ? BuildXapian(documents, args[2] + ".xapian")
                                              : BuildNorn(documents, args[0] == "norn-counting");
  CHECK(search != nullptr);
  fmt::print("index {}\n", (CpuSeconds() - began) * 1e6 / static_cast<double>(documents.size()));
  std::map<std::string, std::vector<Lines>> queries;
  for (const std::string& line : ReadLines(args[3])) {
    Lines words;
    CHECK(SplitWords(line, &words));
    queries[words[0]].emplace_back(words.begin() + 1, words.end());
  }
  if (args[1] == "time") return Measure(search, queries);
  for (const Lines& words : queries["or"])
    fmt::print("best {}\n", fmt::join(search("or", words), " "));
}

}  // namespace
}  // namespace norn::search

int main(int count, char** args) {
  CHECK(count == 5);
  norn::search::Run({args + 1, args + count});
}
