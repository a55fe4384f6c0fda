#include "engine/exec/partition/script_keys.h"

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
  std::string_view text;  // for a string, the text between its quotes

  bool Is(std::string_view symbol) const { return kind != Kind::kString && text == symbol; }
  bool IsName() const { return kind == Kind::kName; }
};
using Tokens = std::span<const LuaToken>;

constexpr std::array<std::string_view, 21> kKeywords = {
    "and",   "break", "do",  "else", "elseif", "end",    "false", "for",  "function", "if",   "in",
    "local", "nil",   "not", "or",   "repeat", "return", "then",  "true", "until",    "while"};

// Lua names with which a script could reach `redis` or KEYS unseen. Any use of one fails the proof.
constexpr std::array<std::string_view, 6> kEscapes = {"_G",   "getfenv",    "setfenv",
                                                      "load", "loadstring", "newproxy"};

bool IsWordChar(char c) { return std::isalnum(static_cast<unsigned char>(c)) || c == '_'; }

// A lexer for Lua 5.1. It need not detect invalid text, which the compiler has already rejected.
class LuaReader {
 public:
  explicit LuaReader(std::string_view text) : rest_(text) {
    if (rest_.starts_with('#')) SkipLine();  // skips a shebang line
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
  // Returns the length of the opening long bracket at the current position: 2 for [[, 3 for [=[,
  // and so on. Returns 0 if there is none.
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

// Tries to prove from a script's Lua tokens that the script accesses only its declared keys.
class KeyProof {
 public:
  explicit KeyProof(std::string_view script) {
    LuaReader reader(script);
    while (const std::optional<LuaToken> token = reader.Next()) tokens_.push_back(*token);
    // Pad the end with empty tokens, so that lookahead needs no bounds checks.
    for (int i = 0; i < 4; ++i) tokens_.push_back({LuaToken::Kind::kSymbol, ""});
  }

  // Finds the name that a library's functions give to their keys parameter. Returns false if the
  // functions use different names, or if the definition of one cannot be found.
  bool FindKeyParameter() {
    std::string_view parameter;
    for (size_t at = 0; at + 4 < tokens_.size(); ++at) {
      if (!tokens_[at].Is("register_function")) continue;
      const size_t function = RegisteredFunction(at + 1);
      if (function == 0) return false;
      if (!tokens_[function + 2].IsName()) continue;  // the function has no parameters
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

  // Finds the function that a call of register_function registers; `at` is the token after that
  // name. Returns the index of the token before the function's parameter list, or 0 if the
  // definition cannot be found.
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
  // Returns the index of NAME in `local function NAME(...)`. Returns 0 unless the name occurs
  // exactly once more, which is where the function is registered.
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

  // ---- bindings of names ----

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
  // Records the bindings of a statement such as `local a, b = KEYS[1], ARGV[1]`.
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
  // Records the variables that the assignment at `equals` changes: the first name of each target.
  // Skips the variables of a `local` or a `for`, which are already counted.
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
  // Returns the index just past the expression that starts at `at`: the next comma or closing
  // bracket at the same depth, or the place where the next statement must begin.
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

  // Returns true if `expression` is KEYS[...], or a local variable that always holds KEYS[...].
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

  // ---- checks on the uses of a name ----

  bool IsHarmless(size_t at) const {
    const std::string_view name = tokens_[at].text;
    // A name after a dot is a field. The name of its table is checked separately.
    if (at > 0 && tokens_[at - 1].Is(".")) return true;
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

  // Returns true if the name at `at` is the first parameter of a function in a library. That
  // binding is already counted in bindings_.
  bool IsParameter(size_t at) const {
    return key_bindings_ > 0 && tokens_[at - 1].Is("(") && at > 1 &&
           (tokens_[at - 2].Is("function") || (at > 2 && tokens_[at - 3].Is("function")));
  }

  // Returns true if a redis.call accesses only declared keys. `at` is the call's first argument.
  bool CallNamesDeclaredKeys(size_t at) const {
    // Placeholders for a declared key, and for an argument whose value is known only at run time.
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
    if (resolved.spec == nullptr) return true;  // an unknown command fails without accessing a key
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
  // How often each name is bound. A count of 2 or more means that the name's value may differ from
  // the one in its `local` statement.
  std::map<std::string_view, int> bindings_;
  std::set<std::string_view> keys_;  // the local variables that are initialized with a declared key
};

}  // namespace

bool NamesDeclaredKeysOnly(std::string_view script) { return KeyProof(script).Holds(); }

bool LibraryNamesDeclaredKeysOnly(std::string_view code) {
  KeyProof proof(code);
  return proof.FindKeyParameter() && proof.Holds();
}

}  // namespace norn
