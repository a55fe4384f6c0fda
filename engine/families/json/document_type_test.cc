#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>
#include <variant>
#include <vector>

#include "engine/command/testing.h"
#include "engine/families/json/document.h"

namespace norn::json {
namespace {

// The parts of a value in a snapshot, as a test lists them.
class Parts final : public ValueReader {
 public:
  using Part = std::variant<uint64_t, int64_t, double, std::string>;

  explicit Parts(std::deque<Part> parts) : parts_(std::move(parts)) {}

  bool ok() const override { return ok_; }
  void Fail(std::string_view) override { ok_ = false; }
  uint64_t Unsigned() override { return Take<uint64_t>(); }
  int64_t Signed() override { return Take<int64_t>(); }
  float Float() override { return 0; }
  double Double() override { return Take<double>(); }
  std::string_view String() override {
    string_ = Take<std::string>();
    return string_;
  }

 private:
  template <typename T>
  T Take() {
    ok_ = ok_ && !parts_.empty() && std::holds_alternative<T>(parts_.front());
    if (!ok_) return T();
    const T part = std::get<T>(parts_.front());
    parts_.pop_front();
    return part;
  }

  std::deque<Part> parts_;
  std::string string_;
  bool ok_ = true;
};

// What Save writes of the value that was loaded; "": it was refused.
std::string Loaded(int version, std::deque<Parts::Part> parts) {
  struct Text final : ValueWriter {
    void Unsigned(uint64_t) override {}
    void Signed(int64_t) override {}
    void Float(float) override {}
    void Double(double) override {}
    void String(std::string_view bytes) override { text = bytes; }
    std::string text;
  };
  Parts reader(std::move(parts));
  const std::unique_ptr<NamedObject> object = kDocumentType.load(version, reader, {});
  Text writer;
  if (object != nullptr) object->Save(writer);
  return writer.text;
}

TEST(DocumentType, ReadsWhatOtherServersWrote) {
  const std::string text = R"({"a":[1,"x"]})";
  EXPECT_EQ(Loaded(3, {text}), text);
  EXPECT_EQ(Loaded(2, {text, uint64_t{0}}), text);
  EXPECT_EQ(Loaded(2, {text, uint64_t{1}, "index", "path"}), text);
  EXPECT_EQ(Loaded(3, {"{"}), "");
  EXPECT_EQ(Loaded(9, {text}), "");
}

TEST(DocumentType, ReadsTheCborOfRedis) {
  const std::pair<const char*, const char*> cases[] = {
      {"a36161f5616282f661786163a0", R"({"a":true,"b":[null,"x"],"c":{}})"},
      {"8400381b1b7fffffffffffffff1bffffffffffffffff",
       "[0,-28,9223372036854775807,18446744073709551615]"},
      {"84f93c00fa3fc00000fb3fb999999999999af97c00", "[1.0,1.5,0.1,null]"},
      {"83d8404201ffd8484201ffd84d440100feff", "[[1,255],[1,-1],[1,-2]]"},
      {"82d84644ffffffffd84f48ffffffffffffffff", "[[4294967295],[-1]]"},
      {"83d85444cd3400bcd85544cdcccc3dda0001000042c03f",
       "[[0.300048828125,-1.0],[0.10000000149011612],[1.5]]"},
      {"82d854423e5ad855443ab49649", "[[199.75],[1234567.25]]"},
      {"d856489a9999999999b93f", "[0.1]"},
      // Cut short, too long, a key that is no text, half an element, an unknown tag, a huge array.
      {"8201", ""},
      {"0101", ""},
      {"a10101", ""},
      {"d84d4101", ""},
      {"d8414101", ""},
      {"9bffffffffffffffff", ""}};
  for (const auto& [hex, text] : cases) {
    std::string bytes;
    for (const char* at = hex; *at != '\0'; at += 2) {
      bytes += static_cast<char>(std::stoi(std::string(at, 2), nullptr, 16));
    }
    EXPECT_EQ(Loaded(4, {bytes}), text) << hex;
  }
}

TEST(DocumentType, ReadsTheFirstVersionPartByPart) {
  const uint64_t object = 0x20, array = 0x40, member = 0x80, string = 2, number = 4, integer = 8,
                 boolean = 0x10, null = 1;
  EXPECT_EQ(Loaded(0, {object, uint64_t{2}, member, "a", array, uint64_t{3}, integer, int64_t{-7},
                       number, 2.5, string, "x", member, "b", boolean, "1"}),
            R"({"a":[-7,2.5,"x"],"b":true})");
  EXPECT_EQ(Loaded(0, {null}), "null");
  EXPECT_EQ(Loaded(0, {array, uint64_t{2}, null}), "");
  EXPECT_EQ(Loaded(0, {object, uint64_t{1}, null}), "");
}

class DocumentLog : public CommandTest {};

TEST_F(DocumentLog, ABigDocumentIsMadeAgainInPieces) {
  std::string list;
  std::string map;
  for (int i = 0; i < 4000; ++i) {
    const std::string_view comma = i == 0 ? "" : ",";
    list += fmt::format(R"({}{{"number":{},"text":"{:>50}"}})", comma, i, i);
    map += fmt::format(R"({}"key{}":"{:>50}")", comma, i, i);
  }
  ASSERT_EQ(Run(fmt::format(R"(JSON.SET k . '{{"list":[{}],"map":{{{}}}}}')", list, map)).text,
            "OK");
  const Key key = keys().MakeKey("k");
  const Entry& entry = *keyspace().db(DbIndex{0}).FindAny(key);
  std::vector<std::vector<std::string>> commands;
  NamedObjectOf(entry).EmitRebuild("copy", [&](std::span<const std::string_view> words) {
    commands.emplace_back(words.begin(), words.end());
  });
  EXPECT_GT(commands.size(), 10u);
  for (const std::vector<std::string>& command : commands) {
    size_t bytes = 0;
    for (const std::string& word : command) bytes += word.size();
    EXPECT_LT(bytes, 200'000u);
    EXPECT_NE(RunWords({command.begin(), command.end()}).kind, '-');
  }
  EXPECT_EQ(Run("JSON.GET copy").text, Run("JSON.GET k").text);
  EXPECT_EQ(Run("DEBUG DIGEST-VALUE copy").items[0].text,
            Run("DEBUG DIGEST-VALUE k").items[0].text);
}

}  // namespace
}  // namespace norn::json
