#include "engine/shared_config/file_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/plant.h"
#include "engine/base/sha256.h"
#include "engine/base/varint_codec.h"
#include "engine/shared_config/user_record.h"

namespace norn::shared_config {
namespace {

constexpr std::string_view kMemoryMagic = "norn-configured";
constexpr uint64_t kMemoryFormat = 1;
constexpr size_t kFingerprintChars = 32;
constexpr std::string_view kAbsentFingerprint = "-";
constexpr std::string_view kMarkPrefix = "file ";

std::string FingerprintOf(const std::optional<std::string>& value) {
  return value ? Sha256Hex(*value).substr(0, kFingerprintChars) : std::string(kAbsentFingerprint);
}

std::optional<std::string> ValueIn(const FileValues& values, const PartKey& key) {
  const auto found = values.find(key);
  return found == values.end() ? std::nullopt : std::optional(found->second);
}

// L3
std::string MarkOf(const PartKey& key, std::string_view fingerprint) {
  const std::string text =
      fmt::format("{} {} {}", static_cast<int>(key.part), fingerprint, key.name);
  return std::string(kMarkPrefix) + FingerprintOf(text);
}

PartKey DefaultPasswords() { return {Part::kPasswords, std::string(acl::kDefaultUser)}; }

std::vector<PartKey> PartsOf(const RecordKey& key) {
  if (key.kind == Kind::kUser) return {{Part::kPasswords, key.name}, {Part::kRights, key.name}};
  const std::optional<std::string_view> role = RoleOfRecordName(key.name);
  return {role ? PartKey{Part::kRole, std::string(*role)} : PartKey{Part::kOption, key.name}};
}

const Record* FindRecordOf(const PartKey& key, const State& state) {
  const RecordKey record = key.record();
  return state.Find(record.kind, record.name);
}

// Tells whether a file's value can replace a record's. An option whose default follows from others has no value to share.
bool MayWin(const PartKey& key, const std::optional<std::string>& value) {
  if (key == DefaultPasswords()) return value != "nopass";  // L5
  if (key.part != Part::kOption || value) return true;
  const config::Row* const row = config::FindOption(key.name);
  return row != nullptr && row->derived() == nullptr;
}

bool AgreesWithRecord(const PartKey& key, const std::optional<std::string>& value,
                      const FileChanges::Context& now) {
  const Record* const record = FindRecordOf(key, now.state);
  return record != nullptr && PartOfRecord(key, *record, now.config, now.book) == value;
}

void WritePartKey(const PartKey& key, VarintEncoder& out) {
  out.Uint(static_cast<uint64_t>(key.part));
  out.Text(key.name);
}

PartKey ReadPartKey(VarintDecoder& in) {
  const auto part = static_cast<Part>(in.Uint(static_cast<uint64_t>(Part::kOption)));
  return {part, std::string(in.Text())};
}

}  // namespace

// ---- the file ----

std::string FileChanges::Encode() const {
  VarintEncoder out;
  out.Uint(kMemoryFormat);
  out.Uint(options_read_at_);
  out.Uint(users_read_at_);
  out.Uint(memory_.size());
  for (const auto& [key, memory] : memory_) {
    WritePartKey(key, out);
    out.Text(memory.read);
    for (const std::string& written : memory.written) out.Text(written);
  }
  out.Uint(changes_.size());
  for (const auto& [key, change] : changes_) {
    WritePartKey(key, out);
    out.Text(change.fingerprint);
    out.Uint(change.since);
    out.Uint(change.by_stamp ? 1 : 0);
    out.Uint(change.needs_mark ? 1 : 0);
  }
  const std::string bytes = std::string(kMemoryMagic) + out.Take();
  return bytes + FingerprintOf(bytes);
}

std::optional<FileChanges> FileChanges::Decode(std::string_view bytes) {
  FileChanges read;
  if (bytes.empty()) return read;
  if (bytes.size() < kMemoryMagic.size() + kFingerprintChars) return std::nullopt;
  const std::string body(bytes.substr(0, bytes.size() - kFingerprintChars));
  if (!body.starts_with(kMemoryMagic) || !bytes.ends_with(FingerprintOf(body))) return std::nullopt;
  VarintDecoder in(std::string_view(body).substr(kMemoryMagic.size()));
  if (in.Uint() != kMemoryFormat) return std::nullopt;
  read.has_memory_ = true;
  read.options_read_at_ = in.Uint(kVersionMax);
  read.users_read_at_ = in.Uint(kVersionMax);
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    Memory& memory = read.memory_[ReadPartKey(in)];
    memory.read = in.Text();
    for (std::string& written : memory.written) written = in.Text();
  }
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    FoundChange& change = read.changes_[ReadPartKey(in)];
    change.fingerprint = in.Text();
    change.since = in.Uint(kVersionMax);
    change.by_stamp = in.Uint(1) == 1;
    change.needs_mark = in.Uint(1) == 1;
  }
  if (!in.ok() || !in.done()) return std::nullopt;
  return read;
}

// ---- finding changes ----

std::set<PartKey> FileChanges::KeysOf(const FileValues& values) const {
  std::set<PartKey> keys;
  for (const auto& [key, value] : values) keys.insert(key);
  for (const auto& [key, memory] : memory_) keys.insert(key);
  for (const auto& [key, change] : changes_) keys.insert(key);
  return keys;
}

FileChanges::Memory& FileChanges::MemoryOf(const PartKey& key) {
  return memory_.try_emplace(key, Memory{std::string(kAbsentFingerprint)}).first->second;
}

void FileChanges::NoteRead(const PartKey& key, const FileValues& values, bool is_unchanged,
                           uint64_t since, const Context& now) {
  const std::optional<std::string> value = ValueIn(values, key);
  const std::string fingerprint = FingerprintOf(value);
  const bool was_absent = MemoryOf(key).read == kAbsentFingerprint;
  memory_[key] = {fingerprint};
  if (!value) memory_.erase(key);
  if (key.part == Part::kRights) rights_.erase(key.name);
  if (key.part == Part::kRights && value && changes_.contains({Part::kPasswords, key.name}))
    rights_[key.name] = *value;
  if (const auto found = changes_.find(key); found != changes_.end()) {
    found->second.value = value;
    if (found->second.fingerprint == fingerprint) return;
    changes_.erase(found);
  }
  if (is_unchanged || !MayWin(key, value) || AgreesWithRecord(key, value, now)) return;
  changes_[key] = {.fingerprint = fingerprint,
                   .since = since,
                   .needs_mark = key.part == Part::kPasswords && !was_absent && value,
                   .value = value};
}

void FileChanges::NoteStart(const FileValues& values, const Context& now) {
  for (const PartKey& key : KeysOf(values)) {
    const Memory& memory = MemoryOf(key);
    const std::string fingerprint = FingerprintOf(ValueIn(values, key));
    bool is_unchanged = !has_memory_ || fingerprint == memory.read ||
                        std::ranges::count(memory.written, fingerprint) > 0;  // L1, L2
    if (NORN_PLANTED("file-change-ignored")) is_unchanged = true;
    NoteRead(key, values, is_unchanged,
             key.part == Part::kOption ? options_read_at_ : users_read_at_, now);
  }
  const config::Options& options = now.config.options;
  const std::optional<std::string> passwords = ValueIn(values, DefaultPasswords());
  if (!has_memory_ && options.requirepass_overrides_shared && !options.requirepass.empty() &&
      MayWin(DefaultPasswords(), passwords)) {  // L6
    changes_[DefaultPasswords()] = {
        .fingerprint = FingerprintOf(passwords), .by_stamp = true, .value = passwords};
  }
  has_memory_ = true;
  options_read_at_ = users_read_at_ = now.state.LastVersion();
}

// An operator may undo what ACL SAVE wrote, so here only the file's last contents count as unchanged.
void FileChanges::NoteAclLoad(const FileValues& values, const Context& now) {
  for (const PartKey& key : KeysOf(values)) {
    if (key.part == Part::kOption) continue;
    const Memory& memory = MemoryOf(key);
    const auto& [in_config, in_acl] = memory.written;
    const std::string fingerprint = FingerprintOf(ValueIn(values, key));
    const bool is_unchanged =
        fingerprint == (in_acl.empty() ? memory.read : in_acl) || fingerprint == in_config;
    NoteRead(key, values, is_unchanged, users_read_at_, now);
  }
  users_read_at_ = now.state.LastVersion();
}

std::set<RecordKey> FileChanges::NoteWrite(File file, const FileValues& values, const Context& now,
                                           absl::FunctionRef<bool(const PartKey&)> overrides) {
  std::set<PartKey> keys = KeysOf(values);
  for (const Kind kind : {Kind::kUser, Kind::kOption}) {
    for (const auto& [name, record] : now.state.table(kind).records) {
      if (!record.value) continue;
      for (PartKey& key : PartsOf({kind, name})) keys.insert(std::move(key));
    }
  }
  const bool has_users = file == File::kAcl || now.config.options.aclfile.empty();
  std::set<RecordKey> changed;
  for (const PartKey& key : keys) {
    const bool is_in_file =
        key.part == Part::kOption ? file == File::kConfig : has_users || key == DefaultPasswords();
    if (!is_in_file) continue;
    const std::optional<std::string> value = ValueIn(values, key);
    const std::string fingerprint = FingerprintOf(value);
    MemoryOf(key).written.at(static_cast<size_t>(file)) = fingerprint;
    if (FindRecordOf(key, now.state) == nullptr || !overrides(key)) continue;
    const bool had_change = changes_.erase(key) > 0;
    // An earlier change may be on its way to become the record.
    if (!MayWin(key, value) || (!had_change && AgreesWithRecord(key, value, now))) continue;
    changes_[key] = {.fingerprint = fingerprint, .since = now.state.LastVersion(), .value = value};
    if (const auto rights = ValueIn(values, {Part::kRights, key.name})) rights_[key.name] = *rights;
    changed.insert(key.record());
  }
  return changed;
}

// ---- ending changes ----

void FileChanges::NoteCommit(const State& delta, uint64_t version, const Context& now) {
  const auto is_mark = [version](const auto& entry) {
    return entry.second.version == version && entry.first.starts_with(kMarkPrefix);
  };
  if (std::ranges::any_of(delta.table(Kind::kUser).records, is_mark)) return;  // no command
  std::erase_if(changes_, [&](const auto& entry) {
    const PartKey& key = entry.first;
    const Record* const after = FindRecordOf(key, delta);
    if (after == nullptr || after->version != version) return false;
    const bool is_whole = key.part == Part::kRole || key.part == Part::kOption || !after->value;
    return is_whole || !AgreesWithRecord(key, PartOfRecord(key, *after, now.config, now.book), now);
  });
}

void FileChanges::DropFinished(const Context& now) {
  std::vector<PartKey> finished;
  for (auto& [key, change] : changes_) {
    // The versions begin anew if all nodes have lost their records.
    change.since = std::min(change.since, now.state.LastVersion());
    if (FindUnpublished(key, now) == nullptr || (!change.needs_mark && !Changed(key.record(), now)))
      finished.push_back(key);
  }
  for (const PartKey& key : finished) changes_.erase(key);
  if (changes_.empty()) rights_.clear();
}

void FileChanges::DropAll() {
  changes_.clear();
  rights_.clear();
  options_read_at_ = users_read_at_ = 0;
}

// ---- records ----

const FileChanges::FoundChange* FileChanges::FindUnpublished(const PartKey& key,
                                                             const Context& now) const {
  const auto found = changes_.find(key);
  if (found == changes_.end()) return nullptr;
  const FoundChange& change = found->second;
  if (!change.by_stamp) {
    const Record* const mark = now.state.Find(Kind::kUser, MarkOf(key, change.fingerprint));
    return mark == nullptr || mark->version <= change.since ? &change : nullptr;
  }
  const Record* const record = FindRecordOf(key, now.state);
  if (record == nullptr || !record->value) return nullptr;
  const absl::StatusOr<acl::UserRef> stored = UserOfRules(key.name, *record->value, now.book);
  return stored.ok() && HasOtherStamp(**stored, now.config.options) ? &change : nullptr;
}

std::optional<Record> FileChanges::ChangedUser(const std::string& name, Record record,
                                               const Context& now) const {
  const FoundChange* passwords = FindUnpublished({Part::kPasswords, name}, now);
  const FoundChange* const rights = FindUnpublished({Part::kRights, name}, now);
  // Such a user already has the passwords of each node's files, and is off where they lack it.
  const bool is_marked = record.value && UsesConfiguredPasswords(*record.value);
  if (is_marked) passwords = nullptr;
  if (passwords != nullptr && !passwords->value) {
    record.value.reset();
    return record;
  }
  const bool has_rights = rights != nullptr && rights->value;
  // A deleted user returns only with new passwords.
  if (passwords == nullptr && (!has_rights || !record.value)) return std::nullopt;
  std::optional<std::string> rules =
      PartOfRecord({Part::kRights, name}, record, now.config, now.book);
  if (!record.value && rights_.contains(name)) rules = rights_.at(name);
  if (has_rights) rules = rights->value;
  if (!rules) return std::nullopt;
  if (passwords != nullptr) *rules += ' ' + *passwords->value;
  const absl::StatusOr<acl::UserRef> user = UserOfRules(name, *rules, now.book);
  const absl::StatusOr<acl::UserRef> stored =
      UserOfRules(name, record.value.value_or(""), now.book);
  if (!user.ok() || !stored.ok()) return std::nullopt;
  const absl::StatusOr<std::string> after =
      RulesOfUser(passwords != nullptr ? WithPasswordStamp(**user, now.config.options, now.book)
                                       : acl::WithPasswordsOf(**user, *stored, now.book),
                  now.book);
  if (!after.ok()) return std::nullopt;
  record.value = std::string(is_marked ? kConfiguredPasswordsMark : "") + *after;
  return record;
}

std::optional<Record> FileChanges::Changed(const RecordKey& key, const Context& now) const {
  const Record* const before = now.state.Find(key.kind, key.name);
  if (before == nullptr) return std::nullopt;
  std::optional<Record> after;
  const PartKey part = PartsOf(key).front();
  if (key.kind == Kind::kUser) {
    after = ChangedUser(key.name, *before, now);
  } else if (const FoundChange* const change = FindUnpublished(part, now)) {
    after = Record{.version = before->version, .value = change->value};
    if (part.part == Part::kOption && !change->value)
      after->value = config::Format(*config::FindOption(key.name), config::Defaults());
  }
  if (!after || after->value == before->value) return std::nullopt;
  after->origin = std::string(kMarkPrefix) + FingerprintOf(after->value);
  return after;
}

std::set<RecordKey> FileChanges::Records() const {
  std::set<RecordKey> keys;
  for (const auto& [key, change] : changes_) keys.insert(key.record());
  return keys;
}

State FileChanges::Overrides(const Context& now) const {
  State overrides;
  for (const RecordKey& key : Records()) {
    if (std::optional<Record> record = Changed(key, now))
      overrides.table(key.kind).records[key.name] = *std::move(record);
  }
  return overrides;
}

State FileChanges::Delta(const RecordKey& key, uint64_t version, std::string_view origin,
                         const Context& now) const {
  Change marks;
  for (const PartKey& part : PartsOf(key)) {
    if (const FoundChange* const change = FindUnpublished(part, now))
      marks.values[MarkOf(part, change->fingerprint)] = std::nullopt;
  }
  if (marks.empty()) return {};
  State delta = now.state.Delta(marks, version, origin, /*tombstones_max=*/SIZE_MAX);
  if (const std::optional<Record> record = Changed(key, now)) {
    delta.table(key.kind).records[key.name] = {
        .version = version, .origin = std::string(origin), .value = record->value};
  }
  return delta;
}

}  // namespace norn::shared_config
