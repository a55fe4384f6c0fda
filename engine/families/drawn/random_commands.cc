#include "engine/families/drawn/random_commands.h"

#include <algorithm>
#include <array>

#include "engine/base/check.h"
#include "engine/base/text.h"
#include "engine/command/family.h"
#include "engine/command/table.h"

namespace norn {
namespace {

// The core's types, whose keys commands of any family may name: how the names of their keys begin. Now and then a key of another one
// of them is drawn.
struct KeyType {
  std::string_view kind;
  std::string_view key;
};
constexpr std::array<KeyType, 7> kKeyTypes = {{{"string", "k"},
                                               {"list", "l"},
                                               {"set", "s"},
                                               {"hash", "h"},
                                               {"zset", "z"},
                                               {"stream", "r"},
                                               {"bitmap", "m"}}};

// Cuts the first item off the front of `form`: up to a blank outside of brackets.
std::string_view CutItem(std::string_view* form) {
  int depth = 0;
  size_t end = 0;
  for (; end < form->size() && ((*form)[end] != ' ' || depth > 0); ++end) {
    if ((*form)[end] == '[' || (*form)[end] == '(') ++depth;
    if ((*form)[end] == ']' || (*form)[end] == ')') --depth;
  }
  const std::string_view item = form->substr(0, end);
  form->remove_prefix(end < form->size() ? end + 1 : end);
  return item;
}

bool Writes(const DrawnForm& form) {
  const CommandSpec& spec = SpecOf(form);
  return spec.Has(kWrite) || spec.Has(kMayReplicate);
}

}  // namespace

std::vector<const DrawnForm*> DrawnForms() {
  std::vector<const DrawnForm*> forms;
  for (const Family* family : Families()) {
    for (const DrawnForm& form : family->forms) forms.push_back(&form);
  }
  return forms;
}

const CommandSpec& SpecOf(const DrawnForm& form) {
  const Resolved resolved = ResolveCommand(SplitAt(form.text, ' '));
  CHECK_MSG(resolved.spec != nullptr && !resolved.unknown_subcommand, form.text);
  return *resolved.spec;
}

RandomCommands::RandomCommands(const RandomCommandSettings& settings, Prng prng)
    : settings_(settings), source_(prng) {
  for (const Family* family : Families()) {
    for (const DrawnWord& word : family->words) {
      CHECK_MSG(words_.emplace(word.name, &word).second, word.name);
    }
  }
  for (const DrawnForm* form : DrawnForms()) {
    if ((form->flags & settings_.without) != 0 || !form->text.starts_with(settings_.only)) continue;
    if (settings_.only_scripts != ((form->flags & kScripted) != 0)) continue;
    if (!settings_.modules && (form->flags & kModule) != 0) continue;
    if (!settings_.only_writes || Writes(*form)) forms_.push_back(form);
  }
  CHECK(!forms_.empty());
}

std::vector<std::string> RandomCommands::Next() {
  form_ = forms_[source_.prng().Below(forms_.size())];
  std::vector<std::string> words;
  Draw(form_->text, &words);
  return words;
}

void RandomCommands::Draw(std::string_view form, std::vector<std::string>* words) {
  while (!form.empty()) DrawItem(CutItem(&form), words);
}

void RandomCommands::DrawItem(std::string_view item, std::vector<std::string>* words) {
  Prng& prng = source_.prng();
  if (item.front() == '[') {
    if (prng.OneIn(2)) return;
    const auto parts = SplitAt(item.substr(1, item.size() - 2), '/');
    return Draw(parts[prng.Below(parts.size())], words);
  }
  if (item.front() == '(') {
    const int64_t times = prng.Between(1, 3);
    for (int64_t i = 0; i < times; ++i) Draw(item.substr(1, item.size() - 3), words);
    return;
  }
  if (item.starts_with("#<")) {
    const int64_t count = prng.Between(1, 3);
    words->push_back(std::to_string(count));
    for (int64_t i = 0; i < count; ++i) words->push_back(Word(item.substr(2, item.size() - 3)));
    return;
  }
  if (item.front() == '<') return words->push_back(Word(item.substr(1, item.size() - 2)));
  const auto parts = SplitAt(item, '|');
  words->emplace_back(parts[prng.Below(parts.size())]);
}

std::string RandomCommands::Key(std::string_view name, bool often_of_another_type) {
  Prng& prng = source_.prng();
  if (often_of_another_type && prng.OneIn(24)) name = kKeyTypes[prng.Below(kKeyTypes.size())].key;
  const uint64_t number = prng.Below(settings_.keys_of_type);
  return settings_.prefix + std::string(name) + std::to_string(number);
}

std::string RandomCommands::AnyKey() {
  return Key(kKeyTypes[source_.prng().Below(kKeyTypes.size())].key);
}

// Integers and texts in turn; a few are longer than packed values allow, and a few names many, so that all forms come up.
std::string RandomCommands::Element(std::string_view letter) {
  Prng& prng = source_.prng();
  if (prng.OneIn(3)) return source_.Number(-2, 9);
  std::string text(letter);
  text += source_.Number(0, prng.OneIn(8) ? 300 : 9);
  if (prng.OneIn(40)) text.resize(static_cast<size_t>(prng.Between(60, 90)), '.');
  return text;
}

std::string RandomCommands::Life(int64_t unit_ms) {
  Prng& prng = source_.prng();
  const bool is_short = settings_.short_lives && !prng.OneIn(4);
  const int64_t ms = is_short ? prng.Between(1, 300) : prng.Between(1'000'000, 9'000'000);
  return std::to_string((ms + unit_ms - 1) / unit_ms);
}

std::string RandomCommands::SharedWord(std::string_view kind) {
  if (kind == "value") return Element("v");
  if (kind == "element") return Element("m");
  if (kind == "field") return Element("f");
  if (kind == "index") return source_.Number(-4, 4);
  if (kind == "count") return source_.Number(0, 4);
  if (kind == "positive") return source_.Number(1, 4);
  if (kind == "integer") return source_.Number(-3, 4);
  if (kind == "float") {
    return source_.Pick({"0", "1", "2", "-1", "0.5", "2.25", "-3.5", "10", "1e3", "7"});
  }
  if (kind == "ms") return Life(1);
  if (kind == "seconds") return Life(1000);
  if (kind == "unix-ms") return source_.Pick({"1", "4102444800000", "4102444800001"});
  if (kind == "moment") return source_.Pick({"0.001", "0.002"});
  if (kind == "any-key") return AnyKey();
  if (kind == "key-of-same-type") return Key(drawn_type_);
  if (kind == "key") {
    drawn_type_ = kKeyTypes[source_.prng().Below(kKeyTypes.size())].key;
    return Key(drawn_type_);
  }
  return "";
}

std::string RandomCommands::Word(std::string_view kind) {
  const auto type = std::find_if(kKeyTypes.begin(), kKeyTypes.end(),
                                 [&](const KeyType& row) { return row.kind == kind; });
  if (type != kKeyTypes.end()) return Key(type->key);
  if (std::string shared = SharedWord(kind); !shared.empty()) return shared;
  const auto word = words_.find(kind);
  CHECK_MSG(word != words_.end(), kind);
  return word->second->draw == nullptr ? Key(word->second->key, false)
                                       : word->second->draw(source_);
}

}  // namespace norn
