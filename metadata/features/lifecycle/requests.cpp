#include <any>
#include <array>

#include "apply/entries.h"
#include "lifecycle/due_index.h"
#include "lifecycle/due_rows.h"
#include "typed/define.h"
#include "typed/table.h"

namespace firn::metadata {

extern const CommandType kExpireVersions;
extern const QueryType kReadDueKeys, kListDueQueues;

namespace {

Result<> check_queue(DueQueue queue) {
  if (queue > DueQueue::uploads) return error(Errc::invalid_argument, "unknown due queue");
  return {};
}

Result<> add_due_keys(Context& context, const AddDueKeys& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY(check_limit(command.hints.size(), kDueItemsMax, "due keys in one command"));
  TRY_LET(const bool has_rules, has_lifecycle_rules(context.state, command.bucket));
  if (!has_rules) return {};
  for (const DueHint& hint : command.hints) {
    TRY(check_queue(hint.queue));
    TRY(add_due_hint(context, command.bucket, hint));
  }
  return {};
}

Result<> update_due_keys(Context& context, const UpdateDueKeys& command) {
  TRY(check_queue(command.queue));
  TRY(check_limit(command.updates.size(), kDueItemsMax, "due keys in one command"));
  TRY(check_rules_revision(context, command.bucket, command.rules));
  const BucketQueue queue{command.bucket, command.queue};
  for (const DueUpdate& update : command.updates) TRY(update_due_item(context, queue, update));
  return advance_due_head(context, queue, command.horizon_ms);
}

Result<bool> clear_due_keys(Context& context, const ClearDueKeys& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY_LET(const bool has_rules, has_lifecycle_rules(context.state, command.bucket));
  if (has_rules) return false;
  TRY_LET(const std::uint32_t dropped, drop_due_rows(context, command.bucket, kDueItemsMax));
  return dropped == kDueItemsMax;
}

bool may_wait(const std::any& command) { return std::any_cast<const AddDueKeys&>(command).may_wait; }

constexpr CommandType kAddDueKeys = command_type<add_due_keys>(2, may_wait);
constexpr CommandType kUpdateDueKeys = command_type<update_due_keys>(2, never_grows);
constexpr CommandType kClearDueKeys = command_type<clear_due_keys>(2, never_grows);

// Command numbers 40 to 49.
constexpr auto kLifecycleCommands = std::to_array<CommandRow>({
    {40, &kAddDueKeys},
    {41, &kUpdateDueKeys},
    {42, &kClearDueKeys},
    {43, &kExpireVersions},
});
constexpr std::array kLifecycleQueries{&kReadDueKeys, &kListDueQueues};

}  // namespace

RequestTable lifecycle_requests() { return {kLifecycleCommands, kLifecycleQueries}; }

}  // namespace firn::metadata
