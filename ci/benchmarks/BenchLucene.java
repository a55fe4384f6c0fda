// Lucene as a contestant of ci/benchmarks/bench_text.py, which describes the files: BenchLucene rounded|exact rank|time DOCUMENTS QUERIES
// The index lies in memory and is merged to one segment. Times are those of the main thread, after a warm-up.

import java.lang.management.ManagementFactory;
import java.nio.file.*;
import java.util.*;
import org.apache.lucene.analysis.*;
import org.apache.lucene.analysis.core.WhitespaceTokenizer;
import org.apache.lucene.analysis.en.EnglishAnalyzer;
import org.apache.lucene.analysis.snowball.SnowballFilter;
import org.apache.lucene.document.*;
import org.apache.lucene.index.*;
import org.apache.lucene.search.*;
import org.apache.lucene.search.similarities.*;
import org.apache.lucene.store.ByteBuffersDirectory;
import org.tartarus.snowball.ext.EnglishStemmer;

public class BenchLucene {
  static final EnglishStemmer STEMMER = new EnglishStemmer();

  // Lucene's BM25 keeps a document's length in one byte. This one keeps all of it, as norn does.
  static class ExactLengths extends Similarity {
    public long computeNorm(FieldInvertState state) {
      return state.getLength();
    }

    public SimScorer scorer(float boost, CollectionStatistics all, TermStatistics... terms) {
      double weight = boost * new BM25Similarity().idfExplain(all, terms).getValue().doubleValue();
      double average = (double) all.sumTotalTermFreq() / all.docCount();
      return new SimScorer() {
        public float score(float frequency, long length) {
          return (float) (weight * frequency / (frequency + 1.2 * (0.25 + 0.75 * length / average)));
        }
      };
    }
  }

  static Similarity similarity;

  static double cpuSeconds() {
    return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() / 1e9;
  }

  static IndexWriter build(List<String> documents) throws Exception {
    Analyzer analyzer = new Analyzer() {
      protected TokenStreamComponents createComponents(String field) {
        Tokenizer words = new WhitespaceTokenizer();
        TokenStream kept = new StopFilter(words, EnglishAnalyzer.ENGLISH_STOP_WORDS_SET);
        return new TokenStreamComponents(words, new SnowballFilter(kept, new EnglishStemmer()));
      }
    };
    IndexWriterConfig config = new IndexWriterConfig(analyzer).setSimilarity(similarity).setRAMBufferSizeMB(256)
        .setMergeScheduler(new SerialMergeScheduler()).setMergePolicy(new LogDocMergePolicy());
    IndexWriter writer = new IndexWriter(new ByteBuffersDirectory(), config);
    Field field = new TextField("x", "", Field.Store.NO);
    for (String text : documents) {
      field.setStringValue(text);
      writer.addDocument(List.of(field));
    }
    return writer;
  }

  static Query queryOf(String[] line) {
    if (line[0].equals("prefix")) {
      PrefixQuery prefix = new PrefixQuery(new Term("x", line[1]));
      prefix.setRewriteMethod(MultiTermQuery.SCORING_BOOLEAN_REWRITE);  // ranks, as the others do
      return prefix;
    }
    BooleanQuery.Builder clauses = new BooleanQuery.Builder();
    PhraseQuery.Builder phrase = new PhraseQuery.Builder();
    for (int i = 1; i < line.length; i++) {
      STEMMER.setCurrent(line[i]);
      STEMMER.stem();
      Term term = new Term("x", STEMMER.getCurrent());
      phrase.add(term);
      clauses.add(new TermQuery(term), line[0].equals("or") ? BooleanClause.Occur.SHOULD : BooleanClause.Occur.MUST);
    }
    return line[0].equals("phrase") ? phrase.build() : clauses.build();
  }

  public static void main(String[] args) throws Exception {
    similarity = args[0].equals("exact") ? new ExactLengths() : new BM25Similarity();
    boolean times = args[1].equals("time");
    List<String> documents = Files.readAllLines(Path.of(args[2]));
    if (times) build(documents.subList(0, Math.min(documents.size(), 100_000))).rollback();
    double began = cpuSeconds();
    IndexWriter writer = build(documents);
    System.out.println("index " + (cpuSeconds() - began) * 1e6 / documents.size());
    writer.forceMerge(1);
    IndexSearcher searcher = new IndexSearcher(DirectoryReader.open(writer));
    searcher.setSimilarity(similarity);
    searcher.setQueryCache(null);
    BooleanQuery.setMaxClauseCount(Integer.MAX_VALUE);
    Map<String, List<String[]>> queries = new TreeMap<>();
    for (String line : Files.readAllLines(Path.of(args[3]))) {
      String[] words = line.split(" ");
      queries.computeIfAbsent(words[0], kind -> new ArrayList<>()).add(words);
    }
    for (Map.Entry<String, List<String[]>> kind : queries.entrySet()) {
      double best = 1e9;
      for (began = cpuSeconds(); times && cpuSeconds() < began + 2;) {
        double before = cpuSeconds();
        for (String[] line : kind.getValue()) searcher.search(queryOf(line), 10);
        best = Math.min(best, cpuSeconds() - before);
      }
      if (times) System.out.println(kind.getKey() + " " + best * 1e6 / kind.getValue().size());
      for (String[] line : times ? List.<String[]>of() : kind.getValue()) {
        System.out.print("best");
        for (ScoreDoc hit : searcher.search(queryOf(line), 10).scoreDocs) System.out.print(" " + hit.doc);
        System.out.println();
      }
    }
  }
}
