#include "round.h"

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "stream.h"

namespace firn::events {
namespace {

using metadata::Change;
using metadata::ConsumerStatus;

/// Bounds the memory of a round, and the duplicates after a crash. A message has 1 to 5 KiB.
constexpr std::uint32_t kChangesPerRound = 500;
constexpr std::size_t kErrorBytesMax = 512;
/// The text of an error may differ at each attempt. It is stored at most this often.
constexpr UnixMs kErrorIntervalMs = 60'000;

/// One change of the log.
struct Step {
  metadata::Position position;
  std::uint64_t generation = 0;  ///< In force after the change.
  bool has_rules = false;
  std::optional<Message> message;
};

Task<std::vector<Step>> plan(const Round& round, std::vector<Change> changes, Configuration rules,
                             std::span<const Configuration> later) {
  const std::string own_prefix = round.target + '/';
  std::vector<Step> steps;
  for (const Change& change : changes) {
    for (const Configuration& next : later) {
      const bool applies = next.after_sequence && *next.after_sequence < change.position.sequence;
      if (applies && next.generation > rules.generation) rules = next;
    }
    if (change.kind == Change::Kind::entry_put && !change.replayed && change.entry_kind == kGenerationKind &&
        change.key.starts_with(own_prefix)) {
      CO_TRY_LET(Configuration next, metadata::decode_value<Configuration>(change.value));
      if (next.generation >= rules.generation) rules = std::move(next);
    }
    CO_TRY_LET(auto message, co_await make_message(round.metadata, round.bucket, change, rules, round.region));
    steps.push_back({change.position, rules.generation, !rules.rules.empty(), std::move(message)});
    if (round.probe && steps.back().message) break;
  }
  co_return steps;
}

/// Wave n has the nth message of each key, so a key's next message is sent only after the previous one is confirmed.
Task<> send_in_waves(const Round& round, std::vector<Step>& steps) {
  std::vector<std::vector<Message*>> waves;
  std::map<std::string_view, std::size_t> counts;
  for (Step& step : steps) {
    if (!step.message) continue;
    const std::size_t wave = counts[step.message->key]++;
    if (wave == waves.size()) waves.emplace_back();
    waves[wave].push_back(&*step.message);
  }
  for (const std::vector<Message*>& wave : waves) {
    if (round.sender == nullptr) co_return error(Errc::io_error, "the target does not exist");
    const Result<> sent = co_await round.sender->send(wave);
    round.counters.delivered.add(std::ranges::count_if(wave, &Message::confirmed));
    if (!sent) co_return sent;
  }
  co_return Unit{};
}

/// Logs the start and the end of an outage. Returns whether `state` changed.
bool note_outcome(const Round& round, const std::string& bucket, const Result<>& sent, StreamState& state) {
  if (sent) {
    if (state.error.empty()) return false;
    log::info("events of bucket {} reach target {} again", bucket, round.target);
    state = {.generation = state.generation};
    return true;
  }
  if (sent.code() == Errc::cancelled) return false;
  round.counters.failures.add();
  const UnixMs now_ms = system_clock_source().now_unix_ms();
  std::string text = sent.error().detail.substr(0, kErrorBytesMax);
  std::ranges::replace_if(text, [](unsigned char byte) { return byte < ' ' || byte > '~'; }, '?');
  if (state.error.empty()) {
    log::warn("cannot deliver events of bucket {} to target {}, retrying: {}", bucket, round.target, text);
  } else if (text == state.error || now_ms - state.error_ms < kErrorIntervalMs) {
    return false;
  }
  state.error = std::move(text);
  state.error_ms = now_ms;
  return true;
}

Task<bool> report_gap(const Round& round, const Stream& stream, const ConsumerStatus& status,
                      const StoredConfiguration& current) {
  const Result<> skipped = co_await stream.skip_gap(status, current);
  // A resync makes consumers lost even if they missed nothing.
  if ((skipped || skipped.code() == Errc::ambiguous) && lag_changes(status) != 0) {
    round.counters.gaps.add();
    log::error("gap in the events of bucket {} for target {}: changes {} to {} left the change log undelivered",
               current.configuration.bucket, round.target, status.consumer.cursor.sequence + 1, status.head.sequence);
  }
  if (!skipped) co_return skipped.error();
  co_return true;
}

Task<bool> deliver_page(const Round& round, const Stream& stream, const ConsumerStatus& status,
                        const Configuration& current) {
  CO_TRY_LET(StreamState state, state_of(status.consumer));
  const std::uint64_t first_generation = state.generation;
  CO_TRY_LET(Configuration rules, co_await stream.rules(first_generation));
  std::vector<Configuration> later;
  if (current.generation > first_generation) {
    CO_TRY_LET(later, co_await stream.rules_after(first_generation));
  }
  metadata::ChangeReader reader(round.metadata, status.consumer);
  CO_TRY_LET(std::vector<Change> changes, co_await reader.next(kChangesPerRound));
  CO_TRY_LET(std::vector<Step> steps, co_await plan(round, std::move(changes), std::move(rules), later));
  const Result<> sent = co_await send_in_waves(round, steps);

  metadata::AdvanceConsumer advance{round.bucket, status.consumer};
  bool has_rules = true;
  for (const Step& step : steps) {
    if (step.message && !step.message->confirmed) break;
    advance.consumer.cursor = step.position;
    state.generation = step.generation;
    has_rules = step.has_rules;
  }
  const bool tried = std::ranges::any_of(steps, [](const Step& step) { return step.message.has_value(); });
  if ((tried && note_outcome(round, current.bucket, sent, state)) ||
      advance.consumer.cursor != status.consumer.cursor) {
    advance.consumer.state = metadata::encode_value(state);
    CO_TRY(co_await round.metadata.execute(advance));
  }
  if (state.generation != first_generation) CO_TRY(co_await stream.prune(state.generation));
  if (!sent) co_return sent.error();
  if (!has_rules) CO_TRY(co_await stream.remove_if_drained(state.generation));
  co_return advance.consumer.cursor != reader.position() || reader.has_more();
}

}  // namespace

Task<bool> deliver_round(Round round) {
  const Stream stream(round.metadata, round.bucket, round.target);
  CO_TRY_LET(const auto status, co_await stream.status());
  if (!status) co_return false;
  CO_TRY_LET(const StoredConfiguration current, co_await read_configuration(round.metadata, round.bucket));
  if (status->consumer.lost) co_return co_await report_gap(round, stream, *status, current);
  co_return co_await deliver_page(round, stream, *status, current.configuration);
}

}  // namespace firn::events
