#include "engine/shard/state/script_keys.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/command/table.h"

namespace norn {
namespace {

struct LuaToken {
  enum class Kind : uint8_t { kName, kKeyword, kString, kNumber, kSymbol } kind;
  std::string_view text;  // of a string: what stands between its quotes

  bool Is(std::string_view symbol) const { return kind != Kind::kString && text == symbol; }
  bool IsName() const { return kind == Kind::kName; }
};
using Tokens = std::span<const LuaToken>;

constexpr std::array<std::string_view, 21> kKeywords = {
    "and",   "break", "do",  "else", "elseif", "end",    "false", "for",  "function", "if",   "in",
    "local", "nil",   "not", "or",   "repeat", "return", "then",  "true", "until",    "while"};

// Ways around the names that the proof looks for.
constexpr std::array<std::string_view, 6> kEscapes = {"_G",   "getfenv",    "setfenv",
                                                      "load", "loadstring", "newproxy"};

bool IsWordChar(char c) { return std::isalnum(static_cast<unsigned char>(c)) || c == '_'; }

// Lua 5.1's tokens. Where the text is none of Lua's, the compiler has refused it.
class LuaReader {
 public:
  explicit LuaReader(std::string_view text) : rest_(text) {
    if (rest_.starts_with('#')) SkipLine();  // the shebang
  }

  std::optional<LuaToken> Next() {
    SkipBlanks();
    if (rest_.empty()) return std::nullopt;
    const char first = rest_[0];
    if (first == '"' || first == '\'') return Quoted();
    if (const size_t level = LongBracket(); level != 0) return LuaToken{Kind::kString, Long(level)};
    if (std::isdigit(static_cast<unsigned char>(first))) return Word(Kind::kNumber);
    if (IsWordChar(first)) {
      LuaToken word = Word(Kind::kName);
      if (std::ranges::find(kKeywords, word.text) != kKeywords.end()) word.kind = Kind::kKeyword;
      return word;
    }
    return Symbol();
  }

 private:
  using Kind = LuaToken::Kind;

  std::string_view Take(size_t size) {
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  void SkipLine() { Take(rest_.find('\n')); }
  void SkipBlanks() {
    while (!rest_.empty()) {
      if (std::isspace(static_cast<unsigned char>(rest_[0]))) {
        Take(1);
      } else if (rest_.starts_with("--")) {
        Take(2);
        const size_t level = LongBracket();
        level != 0 ? void(Long(level)) : SkipLine();
      } else {
        return;
      }
    }
  }
  // [[ is 2, [=[ is 3, ...; 0: none stands here.
  size_t LongBracket() const {
    if (!rest_.starts_with('[')) return 0;
    const size_t end = rest_.find_first_not_of('=', 1);
    return end != std::string_view::npos && rest_[end] == '[' ? end + 1 : 0;
  }
  std::string_view Long(size_t level) {
    Take(level);
    const std::string close = "]" + std::string(level - 2, '=') + "]";
    const std::string_view inside = Take(rest_.find(close));
    Take(close.size());
    return inside;
  }
  LuaToken Quoted() {
    const char quote = rest_[0];
    size_t end = 1;
    while (end < rest_.size() && rest_[end] != quote) end += rest_[end] == '\\' ? 2 : 1;
    const std::string_view text = Take(end + 1);
    return {Kind::kString, text.substr(1, end - 1)};
  }
  LuaToken Word(Kind kind) {
    size_t end = 1;
    while (end < rest_.size() &&
           (IsWordChar(rest_[end]) || (kind == Kind::kNumber && rest_[end] == '.'))) {
      ++end;
    }
    return {kind, Take(end)};
  }
  LuaToken Symbol() {
    for (const std::string_view symbol : {"...", "..", "==", "~=", "<=", ">="}) {
      if (rest_.starts_with(symbol)) return {Kind::kSymbol, Take(symbol.size())};
    }
    return {Kind::kSymbol, Take(1)};
  }

  std::string_view rest_;
};

class KeyProof {
 public:
  explicit KeyProof(std::string_view script) {
    LuaReader reader(script);
    while (const std::optional<LuaToken> token = reader.Next()) tokens_.push_back(*token);
    // Room behind the end, so that looking ahead needs no care.
    for (int i = 0; i < 4; ++i) tokens_.push_back({LuaToken::Kind::kSymbol, ""});
  }

  // For a library: what its functions call their keys. False: they do not agree, or it is not to be seen.
  bool FindKeyParameter() {
    std::string_view parameter;
    for (size_t at = 0; at + 4 < tokens_.size(); ++at) {
      if (!tokens_[at].Is("register_function")) continue;
      const size_t function = RegisteredFunction(at + 1);
      if (function == 0) return false;
      if (!tokens_[function + 2].IsName()) continue;  // it takes none
      if (parameter.empty()) parameter = tokens_[function + 2].text;
      if (parameter != tokens_[function + 2].text) return false;
      ++key_bindings_;
    }
    keys_name_ = parameter;
    return true;
  }

  bool Holds() {
    for (size_t at = 0; at + 4 < tokens_.size(); ++at) NoteBindings(at);
    for (size_t at = 0; at + 4 < tokens_.size(); ++at) {
      if (tokens_[at].IsName() && !IsHarmless(at)) return false;
    }
    return true;
  }

 private:
  // ---- libraries ----

  // The token before the parameters of the function that is registered at `at`, behind register_function; 0: it is not to be seen.
  size_t RegisteredFunction(size_t at) const {
    size_t given = 0;
    if (tokens_[at].Is("(") && tokens_[at + 1].kind == LuaToken::Kind::kString &&
        tokens_[at + 2].Is(",")) {
      given = at + 3;
    } else if (tokens_[at].Is("{") || (tokens_[at].Is("(") && tokens_[at + 1].Is("{"))) {
      for (size_t i = at; !tokens_[i].text.empty() && given == 0; ++i) {
        if (tokens_[i].Is("callback") && tokens_[i + 1].Is("=")) given = i + 2;
      }
    }
    if (given == 0) return 0;
    if (tokens_[given].Is("function")) return tokens_[given + 1].Is("(") ? given : 0;
    return tokens_[given].IsName() ? LocalFunction(tokens_[given].text) : 0;
  }
  // local function NAME(...), which is named once more: where it is registered.
  size_t LocalFunction(std::string_view name) const {
    size_t found = 0;
    int named = 0;
    for (size_t at = 2; at < tokens_.size(); ++at) {
      if (!tokens_[at].IsName() || tokens_[at].text != name) continue;
      ++named;
      if (tokens_[at - 1].Is("function") && tokens_[at - 2].Is("local")) found = at;
    }
    return named == 2 && found != 0 ? found : 0;
  }

  // ---- what names are bound to ----

  void NoteBindings(size_t at) {
    const LuaToken& token = tokens_[at];
    if (token.Is("local") && !tokens_[at + 1].Is("function")) {
      NoteLocals(at + 1);
    } else if (token.Is("for")) {
      for (size_t i = at + 1; tokens_[i].IsName() || tokens_[i].Is(","); ++i) Bind(i);
    } else if (token.Is("function")) {
      size_t i = at + 1;
      for (; !tokens_[i].Is("(") && !tokens_[i].text.empty(); ++i) Bind(i);
      for (; !tokens_[i].Is(")") && !tokens_[i].text.empty(); ++i) Bind(i);
    } else if (token.Is("=")) {
      NoteTargets(at);
    }
  }
  void Bind(size_t at) {
    if (tokens_[at].IsName()) ++bindings_[tokens_[at].text];
  }
  // local a, b = KEYS[1], ARGV[1]
  void NoteLocals(size_t at) {
    std::vector<std::string_view> names;
    for (; tokens_[at].IsName(); at += 2) {
      names.push_back(tokens_[at].text);
      ++bindings_[tokens_[at].text];
      if (!tokens_[at + 1].Is(",")) break;
    }
    if (!tokens_[at + 1].Is("=")) return;
    at += 2;
    for (const std::string_view name : names) {
      const size_t end = EndOfExpression(at);
      if (IsDeclaredKey({&tokens_[at], end - at})) keys_.insert(name);
      if (!tokens_[end].Is(",")) return;
      at = end + 1;
    }
  }
  // What an assignment changes: the names that begin the targets before its "=". Those of a `local` are counted already.
  void NoteTargets(size_t equals) {
    std::vector<std::string_view> targets;
    for (size_t at = equals; at > 0; --at) {
      size_t base = at - 1;
      while (base > 0) {
        if (tokens_[base].Is("]")) {
          base = Opening(base);
          base -= base > 0 ? 1 : 0;
        } else if (tokens_[base - 1].Is(".")) {
          base -= std::min<size_t>(base, 2);
        } else {
          break;
        }
      }
      if (!tokens_[base].IsName()) break;
      targets.push_back(tokens_[base].text);
      if (base == 0 || !tokens_[base - 1].Is(",")) {
        if (base > 0 && (tokens_[base - 1].Is("local") || tokens_[base - 1].Is("for"))) return;
        break;
      }
      at = base;
    }
    for (const std::string_view target : targets) bindings_[target] += 2;
  }
  size_t Opening(size_t at) const {
    int depth = 0;
    while (true) {
      depth += tokens_[at].Is("]") ? 1 : tokens_[at].Is("[") ? -1 : 0;
      if (depth == 0 || at == 0) return at;
      --at;
    }
  }

  // ---- expressions ----

  static int Step(const LuaToken& token) {
    if (token.Is("(") || token.Is("{") || token.Is("[") || token.Is("function")) return 1;
    if (token.Is(")") || token.Is("}") || token.Is("]")) return -1;
    return 0;
  }
  // As far as the next comma or closing bracket of the same level, or where the next statement must begin.
  size_t EndOfExpression(size_t at) const {
    int depth = 0;
    for (; !tokens_[at].text.empty() || tokens_[at].kind == LuaToken::Kind::kString; ++at) {
      const int step = Step(tokens_[at]);
      if (depth == 0 && (step < 0 || tokens_[at].Is(",") || tokens_[at].Is(";"))) return at;
      depth += step;
      const bool operand = tokens_[at].IsName() || tokens_[at].Is("]") || tokens_[at].Is(")") ||
                           tokens_[at].kind == LuaToken::Kind::kNumber;
      const LuaToken& next = tokens_[at + 1];
      const bool ends = next.kind == LuaToken::Kind::kKeyword && !next.Is("and") && !next.Is("or");
      if (depth == 0 && operand && (next.IsName() || ends)) return at + 1;
    }
    return at;
  }

  // KEYS[...], or a local variable that is one.
  bool IsDeclaredKey(Tokens expression) const {
    if (expression.size() == 1 && expression[0].IsName()) {
      const auto bound = bindings_.find(expression[0].text);
      return keys_.contains(expression[0].text) && bound->second == 1;
    }
    if (expression.size() < 4 || !expression[0].Is(keys_name_) || !expression[1].Is("["))
      return false;
    int depth = 0;
    for (size_t i = 1; i < expression.size(); ++i) {
      depth += expression[i].Is("[") ? 1 : expression[i].Is("]") ? -1 : 0;
      if (depth == 0) return i + 1 == expression.size();
    }
    return false;
  }
  bool IsAllKeys(Tokens expression) const {
    return expression.size() == 4 && expression[0].Is("unpack") && expression[2].Is(keys_name_) &&
           !bindings_.contains("unpack");
  }

  // ---- what uses of a name may lead to ----

  bool IsHarmless(size_t at) const {
    const std::string_view name = tokens_[at].text;
    if (at > 0 && tokens_[at - 1].Is("."))
      return true;  // a field; its table is looked at by itself
    if (std::ranges::find(kEscapes, name) != kEscapes.end()) return false;
    if (name == keys_name_) {
      const bool counted = at > 0 && tokens_[at - 1].Is("#");
      const bool unpacked = at > 1 && tokens_[at - 1].Is("(") && tokens_[at - 2].Is("unpack") &&
                            tokens_[at + 1].Is(")");
      const bool is_parameter = at > 0 && IsParameter(at);
      const auto bound = bindings_.find(name);
      const int bindings = bound == bindings_.end() ? 0 : bound->second;
      return bindings == key_bindings_ &&
             (tokens_[at + 1].Is("[") || counted || unpacked || is_parameter);
    }
    if (name != "redis" && name != "server") return true;
    if (bindings_.contains(name) || !tokens_[at + 1].Is(".")) return false;
    const bool calls = tokens_[at + 2].Is("call") || tokens_[at + 2].Is("pcall");
    return !calls || (tokens_[at + 3].Is("(") && CallNamesDeclaredKeys(at + 4));
  }

  // The first one of a library's function; bindings_ has counted it.
  bool IsParameter(size_t at) const {
    return key_bindings_ > 0 && tokens_[at - 1].Is("(") && at > 1 &&
           (tokens_[at - 2].Is("function") || (at > 2 && tokens_[at - 3].Is("function")));
  }

  // `at`: the first argument of redis.call.
  bool CallNamesDeclaredKeys(size_t at) const {
    // Stand for a key that is declared, and for words that only the run will know.
    static constexpr std::string_view kKey = "\1key";
    static constexpr std::string_view kSomething = "\1something";
    std::vector<std::string_view> words;
    bool open_end = false;
    bool guesses = false;
    while (!tokens_[at].Is(")")) {
      const size_t end = EndOfExpression(at);
      if (end == at) return false;
      const Tokens argument{&tokens_[at], end - at};
      const bool literal = argument.size() == 1 && (argument[0].kind == LuaToken::Kind::kString ||
                                                    argument[0].kind == LuaToken::Kind::kNumber);
      if (IsDeclaredKey(argument) || IsAllKeys(argument)) {
        words.push_back(kKey);
      } else if (literal && argument[0].text.find('\\') == std::string_view::npos) {
        words.push_back(argument[0].text);
      } else {
        words.push_back(kSomething);
        guesses = true;
      }
      open_end = argument.back().Is(")") || argument.back().Is("...");
      if (IsAllKeys(argument)) open_end = false;
      at = end + (tokens_[end].Is(",") ? 1 : 0);
      if (!tokens_[end].Is(",") && !tokens_[end].Is(")")) return false;
    }
    if (words.empty() || words[0] == kKey || words[0] == kSomething) return false;
    return NamesOnly(kKey, words, open_end, guesses);
  }

  static bool NamesOnly(std::string_view key, const std::vector<std::string_view>& words,
                        bool open_end, bool guesses) {
    const Resolved resolved = ResolveCommand(words);
    if (resolved.spec == nullptr) return true;  // an error, whatever it names
    const CommandSpec& spec = *resolved.spec;
    if (resolved.unknown_subcommand || spec.place != nullptr || spec.Has(kFollowsLinks))
      return false;
    if (spec.placement == Placement::kHome) return true;
    if (spec.placement == Placement::kChannel) return words.size() > 1 && words[1] == key;
    if (spec.placement != Placement::kKeys) return false;
    if (spec.simple_keys && spec.first_key == spec.last_key) {
      const auto at = static_cast<size_t>(spec.first_key);
      return at < words.size() && words[at] == key;
    }
    const bool fixed =
        std::all_of(spec.key_specs, spec.key_specs + spec.key_spec_count,
                    [](const KeySpec& keys) { return keys.begin == KeySpec::Begin::kIndex; });
    if (open_end || (guesses && !fixed)) return false;
    const auto keys = FindKeys(spec, words);
    return keys && std::ranges::all_of(*keys, [&](const KeyPosition& position) {
             return words[position.word] == key;
           });
  }

  std::vector<LuaToken> tokens_;
  std::string_view keys_name_ = "KEYS";
  int key_bindings_ = 0;
  std::map<std::string_view, int>
      bindings_;                     // how often; 2 and more: its value is not that of its `local`
  std::set<std::string_view> keys_;  // bound to a declared key once
};

}  // namespace

bool NamesDeclaredKeysOnly(std::string_view script) { return KeyProof(script).Holds(); }

bool LibraryNamesDeclaredKeysOnly(std::string_view code) {
  KeyProof proof(code);
  return proof.FindKeyParameter() && proof.Holds();
}

}  // namespace norn
