#include "net/replication/batch_applier.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/families/redis_forms.h"
#include "engine/families/search/dictionary_guard.h"
#include "engine/persist/foreign_types.h"

namespace norn::net {

void BatchApplier::BeginStream() {
  const DbIndex db = stream_.stream_db().value_or(DbIndex{0});
  host_.ResetPrimarySession(db);
  progress_ = StreamProgress(db);
  uncounted_.Release();
  // A full sync empties the backlog, and replaces the keys that held the dictionaries.
  if (stream_.backlog().size() == 0) redis_.dictionaries.clear();
}

void BatchApplier::ShrinkBuffer(size_t kept_bytes) {
  if (uncounted_.empty()) uncounted_.Release(kept_bytes);
}

BatchApplier::Result BatchApplier::Apply(std::span<const StreamCommand> batch, std::string_view raw,
                                         absl::FunctionRef<void()> meanwhile) {
  std::span<const StreamCommand> rest = batch;
  size_t bytes = 0;
  for (size_t at = 0; sync_.enabled() && at < rest.size();) {
    const StreamCommand& command = rest[at];
    const std::optional<StreamOffset> commit =
        command.only_key ? std::nullopt : ReadCommit(command.words);
    if (!commit) {
      bytes += command.bytes;
      ++at;
      continue;
    }
    if (at > 0) {
      Result result = ApplySpans(rest.first(at), raw.substr(0, bytes), meanwhile);
      if (!result.ok()) return result;
    }
    sync_.OnCommit(*commit);
    status_.read_offset -= static_cast<StreamOffset>(command.bytes);
    raw.remove_prefix(bytes + command.bytes);
    rest = rest.subspan(at + 1);
    at = bytes = 0;
  }
  return raw.empty() ? Result() : ApplySpans(rest, raw, meanwhile);
}

BatchApplier::Result BatchApplier::ApplySpans(std::span<const StreamCommand> part,
                                              std::string_view raw,
                                              absl::FunctionRef<void()> meanwhile) {
  for (;;) {
    const StreamOffset begin = stream_.offset() + static_cast<StreamOffset>(uncounted_.size());
    redis_.release = stream_.redis_spans().ReleaseAt(begin);
    const auto span_bytes = static_cast<size_t>(stream_.redis_spans().EndOfSpanAt(begin) - begin);
    if (raw.size() <= span_bytes) return ApplyPart(part, raw, meanwhile);
    size_t count = 0;
    size_t bytes = 0;
    while (count < part.size() && bytes < span_bytes) bytes += part[count++].bytes;
    if (bytes != span_bytes) return {.damaged = true};
    Result result = ApplyPart(part.first(count), raw.substr(0, bytes), meanwhile);
    if (!result.ok()) return result;
    part = part.subspan(count);
    raw.remove_prefix(bytes);
  }
}

BatchApplier::Result BatchApplier::ApplyPart(std::span<const StreamCommand> part,
                                             std::string_view raw,
                                             absl::FunctionRef<void()> meanwhile) {
  std::vector<StreamCommand> commands;
  commands.reserve(part.size());
  size_t counted = 0;
  bool wants_ack = false;
  std::optional<MissedWrite> missed;
  const StreamOffset begin = stream_.offset() + static_cast<StreamOffset>(uncounted_.size());
  RedisSource* const redis = redis_.release == RedisRelease::kNone ? nullptr : &redis_;
  std::forward_list<RewrittenArgs> rewritten;
  DictionaryGuard dictionaries(redis_);
  for (StreamCommand command : part) {
    // After a miss, what stands before the command and before its MULTI is applied, and counts.
    if (redis != nullptr && !RewriteRedisForm(&command, &rewritten, &missed)) break;
    const CommandSpec* const spec = command.spec;
    const std::span<const std::string_view> words = command.words;
    if (!CanRun(spec, words, &missed)) break;
    if (redis != nullptr && !dictionaries.Allows(words)) {
      missed = {.command = QuoteWord(words[0]),
                .reason = fmt::format("{}{}", kUnknownInRedis, kKeyIsDictionary)};
      break;
    }
    counted += command.bytes;
    progress_.OnCommand(spec, words, command.bytes);
    if (!spec->Has(kWrite) && IsGetAck(words)) {
      wants_ack = true;
    } else {
      command.redis = redis;
      commands.push_back(command);
      if (sync_.enabled()) sync_.Mark(command, begin + static_cast<StreamOffset>(counted));
    }
  }
  sync_.StampMarked();
  if (!missed && counted != raw.size()) return {.damaged = true};
  if (!commands.empty()) {
    const Instant began = Now();
    const Duration write_time = node_.state(0).write_time;
    std::optional<MissedWrite> failed = host_.Apply(commands, meanwhile);
    acks_.load().NoteApply(Now() - began, node_.state(0).write_time - write_time);
    if (failed) return {.missed = std::move(failed)};
  }
  if (!redis_.translated.empty()) {
    stream_.NoteTranslated(begin + static_cast<StreamOffset>(counted),
                           std::exchange(redis_.translated, {}));
  }
  uncounted_.Append(raw.substr(0, counted));
  const size_t applied = progress_.applied_bytes();
  if (applied > 0) {
    stream_.AppendFromPrimary(uncounted_.view().substr(0, applied), progress_.applied_db());
    uncounted_.Consume(applied);
    progress_.TakeApplied();
    node_.replication_host().OnStreamApplied();
  }
  if (missed) return {.missed = std::move(missed)};
  if (wants_ack || sync_.on()) acks_.Acknowledge();
  return {};
}

bool BatchApplier::RewriteRedisForm(StreamCommand* command, std::forward_list<RewrittenArgs>* kept,
                                    std::optional<MissedWrite>* missed) {
  RedisForm form = ReadRedisForm(command->words, redis_.release);
  if (!form.refusal.empty()) {
    *missed =
        MissedWrite{.command = QuoteWord(command->words[0]), .reason = std::string(form.refusal)};
    return false;
  }
  if (form.uses_local_clock && !std::exchange(redis_.has_warned_of_clock, true)) {
    node_.state(0).log.Warning("{}", kLocalClockWarning);
  }
  if (form.args.empty()) return true;
  redis_.translated = command->words[0];
  RewrittenArgs& rewritten = kept->emplace_front();
  rewritten.texts = std::move(form.args);
  rewritten.views.assign(rewritten.texts.begin(), rewritten.texts.end());
  *command = {.words = rewritten.views,
              .bytes = command->bytes,
              .spec = node_.state(0).names.Find(rewritten.views, names_)};
  return true;
}

bool BatchApplier::CanRun(const CommandSpec* spec, std::span<const std::string_view> words,
                          std::optional<MissedWrite>* missed) {
  if (spec != nullptr) {
    if (!spec->Has(kSelectsDb) || words.size() != 2) return true;
    const std::optional<int64_t> db = ParseInt64(words[1]);
    if (!db || *db < options().databases) return true;
    *missed = MissedWrite{.command = fmt::format("SELECT {}", *db),
                          .reason = fmt::format("this node has {} databases", options().databases),
                          .lasting = true};
    return false;
  }
  constexpr size_t kShownBytesMax = 64;
  const std::string why = persist::WhyForeignWrite(words);
  *missed = MissedWrite{.command = QuoteWord(words[0].substr(0, kShownBytesMax)),
                        .reason = why.empty() ? "this node has no such command" : why,
                        .lasting = true};
  return false;
}

}  // namespace norn::net
