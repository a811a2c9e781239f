// The commands that add, remove and advance consumers.
#include <algorithm>
#include <any>
#include <utility>
#include <vector>

#include "apply/entries.h"
#include "changes/change_hash.h"
#include "changes/change_rows.h"
#include "changes/trim.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

using ConsumerAction = ConsumerChange::Action;

/// Changes one consumer, in the state and in `consumers`.
Result<> change_consumer(Context& context, BucketId bucket, LogHead& head, std::vector<Consumer>& consumers,
                         const ConsumerChange& change) {
  if (change.action > ConsumerAction::remove || change.name.empty()) {
    return error(Errc::invalid_argument, "a consumer change has an unknown action or no name");
  }
  TRY(check_limit(change.name.size(), kConsumerNameBytesMax, "bytes in a consumer's name"));
  const auto found = std::ranges::find(consumers, change.name, &Consumer::name);
  const bool exists = found != consumers.end();
  if (change.expected && *change.expected != (exists ? found->revision : kAbsent)) {
    return error(Errc::revision_mismatch, "consumer " + change.name);
  }
  if (change.action == ConsumerAction::remove) {
    if (!exists) return {};
    consumers.erase(found);
    kConsumerRows.erase(context.state, bucket, change.name);
    return {};
  }
  if (exists && change.action == ConsumerAction::add) return {};
  // Without a reader, changes of a local log did not enter the hash. The new position must differ from earlier ones.
  if (head.readers == 0 && head.mode == LogMode::local) {
    head.position.hash = hash_restart(head.position.hash, context.order, context.request_id);
  }
  Consumer& consumer = exists ? *found : consumers.emplace_back();
  consumer = Consumer{.bucket = bucket,
                      .name = change.name,
                      .cursor = head.position,
                      .holds_bytes = change.holds_bytes,
                      .scanning = change.scan,
                      .state = consumer.state,
                      .revision = revision_of(context)};
  kConsumerRows.put(context.state, bucket, change.name, consumer);
  return {};
}

Result<> change_all_consumers(Context& context, const ChangeConsumers& command) {
  TRY(check_limit(command.consumers.size(), 2 * kConsumersPerBucketMax, "consumers in one command"));
  TRY_LET(LogHead head, load_head(context.state, command.bucket));
  TRY_LET(std::vector<Consumer> consumers, load_consumers(context.state, command.bucket));
  const bool had_consumers = !consumers.empty();
  for (const ConsumerChange& change : command.consumers) {
    TRY(change_consumer(context, command.bucket, head, consumers, change));
    count_consumers(head, consumers);
  }
  if (!had_consumers && consumers.empty()) return {};
  TRY(check_limit(consumers.size(), kConsumersPerBucketMax, "consumers of one bucket"));
  TRY(trim_log(context, command.bucket, head, consumers));
  store_head(context.state, command.bucket, head);
  return {};
}

Result<Revision> change_consumers(Context& context, const ChangeConsumers& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY(check_fence(context, command.fence));
  TRY(change_all_consumers(context, command));
  TRY(apply_entry_changes(context, command.bucket, command.entries));
  return revision_of(context);
}

/// A lost consumer must be able to restart on full drives: lifecycle frees space.
bool adds_rows(const std::any& request) {
  const auto& command = std::any_cast<const ChangeConsumers&>(request);
  return std::ranges::count(command.consumers, ConsumerAction::add, &ConsumerChange::action) > 0 ||
         std::ranges::count(command.entries, EntryChange::Action::put, &EntryChange::action) > 0;
}

Result<> check_cursor(const Reader& state, const Consumer& stored, const Position& cursor) {
  if (cursor == stored.cursor) return {};
  if (cursor.sequence > stored.cursor.sequence) {
    TRY_LET(const auto change, load_change(state, stored.bucket, cursor.sequence));
    if (change && change->position == cursor) return {};
  }
  return error(Errc::invalid_argument, "the cursor of " + stored.name + " is not a later position of the change log");
}

Result<Consumer> advance_consumer(Context& context, const AdvanceConsumer& command) {
  const Consumer& wanted = command.consumer;
  TRY(expect_bucket(context, command.bucket));
  TRY(check_limit(wanted.state.size(), kConsumerStateBytesMax, "bytes in a consumer's state"));
  TRY_LET(auto stored, kConsumerRows.get<Consumer>(context.state, command.bucket, wanted.name));
  if (stored && stored->lost) return error(Errc::consumer_lost, "consumer " + wanted.name);
  if (!stored || stored->revision != wanted.revision) return error(Errc::revision_mismatch, "consumer " + wanted.name);
  TRY(check_cursor(context.state, *stored, wanted.cursor));
  if (wanted.scanning && !stored->scanning) {
    TRY_LET(LogHead head, load_head(context.state, command.bucket));
    set_busy(context.state, command.bucket, head, true);
    store_head(context.state, command.bucket, head);
  }
  stored->cursor = wanted.cursor;
  stored->scanning = wanted.scanning;
  stored->scanned = wanted.scanned;
  stored->scanned_versions = wanted.scanned_versions;
  stored->state = wanted.state;
  stored->revision = revision_of(context);
  kConsumerRows.put(context.state, command.bucket, wanted.name, *stored);
  return *std::move(stored);
}

}  // namespace

extern const CommandType kChangeConsumers = command_type<change_consumers>(2, adds_rows);
extern const CommandType kAdvanceConsumer = command_type<advance_consumer>(2, never_grows);

}  // namespace firn::metadata
