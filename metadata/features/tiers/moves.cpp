// The commands that move versions to a tier and back.

#include <set>

#include "apply/entries.h"
#include "apply/extents.h"
#include "query/table_claims.h"
#include "tiers/tier_rows.h"
#include "typed/define.h"
#include "versions/key_versions.h"

namespace firn::metadata {
namespace {

/// The objects that the command names. An abandoned upload may be deleted at any moment, so it must get no reference.
Result<std::set<Uuid>> expect_uploading(const Reader& state, const MoveVersions& command) {
  std::set<Uuid> objects;
  for (const VersionMove& move : command.moves) {
    for (const TierSlice& slice : move.slices) {
      TRY_LET(const auto row, load_tier_object(state, slice.object));
      if (!row || !row->uploading) {
        return error(Errc::tier_unavailable, "the upload of tier object " + to_string(slice.object) + " has expired");
      }
      if (row->tier != command.tier || row->payload_bytes != slice.object_bytes) {
        return error(Errc::invalid_argument, "a slice and its tier object disagree on the tier or the length");
      }
      objects.insert(slice.object);
    }
  }
  return objects;
}

/// Returns why the version stays.
Result<std::optional<Errc>> move_version(Context& context, const MoveVersions& command, const VersionMove& move) {
  const Result<KeyedVersion> before = load_expected(context, command.bucket, move.expected);
  if (before.code() == Errc::precondition_failed) return before.code();
  if (!before) return before.error();
  // Tables read only the current version of a key.
  if (!command.for_table && before->latest) {
    TRY_LET(const TableClaim claim, query::table_claim(context.state, command.bucket, before->key));
    if (claim == TableClaim::undecided) return std::optional(Errc::table_unsettled);
    if (claim != TableClaim::none) return std::optional(Errc::object_pinned);
  }
  TRY(check_tier_slices(move.slices, before->object.stored_bytes()));
  Object after = before->object;
  // A version that was in a tier before keeps its restored copy.
  if (!after.tiered) {
    after.tiered.emplace();
    after.slices.clear();
  }
  after.tiered->tier = command.tier;
  after.tiered->slices = move.slices;
  TRY(rewrite_version(
      context, command.bucket, *before, std::move(after),
      {.kind = Change::Kind::transitioned, .key = before->key, .cause = command.cause, .value = command.tier}));
  return std::optional<Errc>();
}

Result<std::vector<std::optional<Errc>>> move_versions(Context& context, const MoveVersions& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY(check_limit(command.moves.size(), kPageRowsMax, "versions in one command"));
  TRY(check_fence(context, command.fence));
  TRY(expect_open_tier(context.state, command.tier));
  TRY_LET(const std::set<Uuid> objects, expect_uploading(context.state, command));
  std::vector<std::optional<Errc>> results;
  for (const VersionMove& move : command.moves) {
    TRY_LET(const std::optional<Errc> result, move_version(context, command, move));
    results.push_back(result);
  }
  for (const Uuid& object : objects) {
    TRY_LET(auto row, load_tier_object(context.state, object));
    row->uploading = false;
    TRY(store_tier_object(context, object, std::move(row)));
  }
  return results;
}

Result<Unit> recall_version(Context& context, const RecallVersion& command) {
  TRY(expect_bucket(context, command.bucket));
  TRY_LET(const KeyedVersion before, load_expected(context, command.bucket, command.expected));
  if (!before.object.tiered || before.object.is_remote() != command.body.has_value()) return Errc::precondition_failed;
  Object after = before.object;
  if (command.body) {
    TRY_LET(after.slices, take_body(context, BodyRef(*command.body), after.stored_bytes()));
  } else {
    // After a metadata restore, the record may name a local copy that is gone.
    TRY(expect_open_tier(context.state, after.tiered->tier));
  }
  after.tiered.reset();
  return rewrite_version(context, command.bucket, before, std::move(after),
                         {.kind = Change::Kind::recalled, .key = before.key, .cause = {Cause::Kind::maintenance}});
}

}  // namespace

extern const CommandType kMoveVersions = command_type<move_versions>(2, never_grows);
extern const CommandType kRecallVersion = command_type<recall_version>(2, always_grows);

}  // namespace firn::metadata
