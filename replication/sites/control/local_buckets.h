#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/replication/services.h"
#include "firn/replication/site_set.h"

/// Reads the buckets of this site, and binds new ones.
namespace firn::replication {

/// Makes replicas that lack versions after a catch-up look like those in their first sync. No site then calls them in
/// sync, follows them or hands over to them.
Task<> mark_incomplete(metadata::Client& client, std::vector<metadata::BoundBucket>& buckets);

struct LocalBuckets {
  std::vector<metadata::BoundBucket> bound;  ///< Without retired ones.
  std::vector<metadata::Bucket> unbound;
};

/// The functions below read one metadata group, or all if it is unset.
using Groups = std::optional<metadata::GroupId>;

/// Without retired buckets.
Task<std::vector<metadata::BoundBucket>> list_bindings(metadata::Client& client, Groups groups = {});
/// Each bucket that existed during the whole call is in one of the lists.
Task<LocalBuckets> list_local_buckets(metadata::Client& client, Groups groups = {});

struct DeletedRecord {
  metadata::GroupId group;
  metadata::DeletedBucket bucket;
  UnixMs stored_ms = 0;
  std::string key;
  metadata::Revision revision = metadata::kAbsent;
};
/// An announced record is part of this site's summary. An archived one waits for a restore that brings its bucket back.
enum class Shelf : std::uint8_t { announced, archived };
Task<std::vector<DeletedRecord>> list_deleted(metadata::Client& client, Groups groups = {},
                                              Shelf shelf = Shelf::announced);
/// The archived records of all groups, and then the announced ones.
Task<std::vector<DeletedRecord>> list_all_deleted(metadata::Client& client);
/// Replaces a listed record by `record.bucket`. Errc::revision_mismatch if it has changed since.
Task<> move_deleted(metadata::Client& client, const DeletedRecord& record, Shelf shelf);
Task<> forget_deleted(metadata::Client& client, const DeletedRecord& record);

/// The local use of a bucket name.
struct Occupant {
  std::optional<metadata::BoundBucket> bound;
  bool has_contents = false;  ///< A bucket without a binding that cannot become a replica.
};
Task<Occupant> find_occupant(metadata::Client& client, std::string name);
Task<bool> has_contents(metadata::Client& client, BucketId bucket);
Task<bool> is_local_only(metadata::Client& client, BucketId bucket);

/// The buckets among `unbound` of which this site should become the first writer.
Task<std::vector<metadata::Bucket>> select_pending(metadata::Client& client, const Membership& membership,
                                                   const std::vector<metadata::Bucket>& unbound);
/// Binds the pending buckets. Returns whether there were any.
Task<bool> bind_pending(const Services& services, const Membership& membership,
                        const std::vector<metadata::Bucket>& unbound);

/// Runs all tasks, a few at a time, and returns the first failure. A bucket that was deleted or changed meanwhile is
/// no failure: the next pass sees its new state.
Task<> run_all(Runtime& runtime, std::vector<Task<>> tasks);

template <class Command>
Task<> propose(metadata::Client& client, Command command) {
  CO_TRY(co_await client.execute(std::move(command)));
  co_return Unit{};
}

}  // namespace firn::replication
