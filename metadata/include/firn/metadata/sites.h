#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/changes.h"

/// The role of a bucket among sites: docs/internals/formats/site-bindings.md.
///
/// Commands need feature level 2. Below it, queries find no bindings. Members of rows and commands are stored by
/// position (wire.h): append only.
namespace firn::metadata {

/// `Change::entry_kind` of a new term. The value is `encode_value` of Terms. No entry of this kind is stored.
inline constexpr std::string_view kWriterKind = "site-writer";
/// The entry (kClusterScope, kHomeKind, "") exists while another site creates the buckets. Its value is a SiteRef.
inline constexpr std::string_view kHomeKind = "site-home";
/// A bucket with the entry (bucket, kLocalOnlyKind, "") is never replicated.
inline constexpr std::string_view kLocalOnlyKind = "site-local";
/// The consumer that keeps the log and its bytes for a peer is named by this prefix and the peer's id in hexadecimal.
inline constexpr std::string_view kPeerConsumerPrefix = "site/";

/// A retired bucket stays intact for this long, for the requests that looked it up just before.
inline constexpr std::chrono::milliseconds kRetirementDelay{2'000};

struct SiteRef {
  Uuid id;
  std::string name, url;
};

/// A period in which one site writes a bucket.
struct Term {
  enum class Kind : std::uint8_t { first = 0, switchover = 1, promotion = 2, restore = 3 };
  std::uint64_t number = 0;  ///< A restore of the writer's metadata repeats the number.
  SiteRef writer;
  Kind kind = Kind::first;
  Position start;  ///< The last position before the change that announced this term.
  UnixMs start_ms = 0;
};
struct Terms {
  std::vector<Term> terms;  ///< Oldest first, and never empty.
};
/// Older terms are forgotten. Sites that have no term in common any more count as diverged.
inline constexpr std::size_t kTermsMax = 32;
/// By number, and then by the writer's id.
bool outranks(const Term& a, const Term& b);

/// The progress of a scan into a bucket that began empty. Settings come first, then versions.
struct SyncState {
  bool settings_done = false;
  std::string settings_after;
  std::optional<ScanPoint> scanned;
  std::uint64_t versions = 0, bytes = 0;
};

/// Why a replica does not advance.
struct Problem {
  enum class Kind : std::uint8_t { none = 0, failing = 1, unreadable = 2, diverged = 3, unsupported = 4, locked = 5 };
  Kind kind = Kind::none;
  std::string message;
  UnixMs since_ms = 0;
};

/// Ties a local bucket to a replicated one. It is local to the site, except for `uuid` and `terms`.
struct Binding {
  enum class Role : std::uint8_t {
    writer = 0,
    replica = 1,
    shadow = 2,   ///< Hidden. It receives a resync, and then takes the place of `counterpart`.
    retired = 3,  ///< Hidden. It was replaced or deleted, and is being emptied.
  };
  BucketId bucket;
  std::string name;  ///< The name that clients use, also in a hidden bucket.
  Uuid uuid;         ///< The same at all sites. A new bucket of the same name has another.
  Uuid self;         ///< This site.
  Role role = Role::replica;
  std::vector<Term> terms;        ///< As of the head of the local log.
  std::optional<Term> fence;      ///< The highest term that this site has heard of, while it outranks `terms`.
  std::optional<SyncState> sync;  ///< Set until the scan has finished.
  BucketId counterpart;           ///< A replica's shadow, or the bucket that a shadow or retired bucket belongs to.
  /// In a shadow and in the bucket that it retires: changes after this sequence number exist only at this site.
  std::optional<std::uint64_t> fork;
  bool maintenance_paused = false;  ///< After a forced promotion: no job deletes table files.
  Problem problem;
  std::uint64_t holes = 0;  ///< Versions that an operator skipped.
  std::uint64_t resyncs = 0;
  /// The shard epoch in which this site last began to write. A restore raises the epoch, so the two differ after it.
  std::uint32_t writer_epoch = 1;

  bool is_hidden() const { return role == Role::shadow || role == Role::retired; }
};

struct BoundBucket {
  Binding binding;
  Position head;
  std::uint64_t total_bytes = 0;  ///< See Change::total_bytes.
  UnixMs head_ms = 0;             ///< The writer's time of the change at `head`; 0 if unknown.
};

/// How a site's copy of a bucket relates to that of a possible source.
struct Relation {
  enum class Kind : std::uint8_t {
    equal,
    behind,    ///< The source may have the missing changes. The hash chain decides.
    ahead,     ///< The source is behind, or has a lower term. It must not be followed.
    forked,    ///< The source has a higher term that began before the own head: resync, and keep own changes aside.
    diverged,  ///< The same term with another history, as after a restore. An operator decides.
  };
  Kind kind = Kind::equal;
  std::uint64_t fork = 0;  ///< For `forked` and `diverged`: no common change has a higher sequence number.
};
Relation relate(const BoundBucket& own, const BoundBucket& source);

/// Whether a job may change the bucket's objects.
struct BucketDuties {
  bool writes = true;
  bool deletes_table_files = true;
};
/// One query. A bucket without a binding has all duties.
Task<BucketDuties> read_duties(Client& client, BucketId bucket);

/// Errc::read_only_replica, with a message that names the writer and its URL.
Error read_only_error(const Binding& binding);
/// Rejects a write early: Errc::read_only_replica, replica_not_ready. A writable bucket costs no query.
Task<> check_writable(Client& client, const Bucket& bucket);

// --- commands ---

/// Makes this site the first writer of a bucket without a binding. From then on its log is always hashed.
struct BindWriter {
  using Response = BoundBucket;
  BucketId bucket;
  Uuid uuid;
  SiteRef self;
};

/// The state of the source from which a scan starts.
struct SyncStart {
  Uuid uuid;
  std::vector<Term> terms;
  Position position;
  std::uint64_t total_bytes = 0;
  std::string location;
};

/// Creates the bucket as an unavailable replica, or binds an empty one. Its log continues from `start`.
/// Errc::site_conflict if the bucket has contents, settings or another binding. A repeat changes nothing.
Task<BoundBucket> create_replica(Client& client, std::string name, Uuid self, SyncStart start);

/// Creates the shadow of a replica in the same metadata group, and retires an earlier shadow. See Binding::fork.
Task<BoundBucket> create_shadow(Client& client, BucketId replica, SyncStart start, std::optional<std::uint64_t> fork);

/// Gives a shadow whose scan has finished the replica's name and local settings, and retires the replica. Repeat it
/// after any interruption. Errc::site_conflict if the replica is ahead or diverged, and the shadow has no `fork`.
Task<BoundBucket> swap_in_shadow(Client& client, BucketId shadow);

/// Removes a shadow, or a replica in its first sync, with all its contents. Errc::site_conflict for any other bucket.
Task<> discard_replica(Client& client, BucketId bucket);

/// Appends a term to the log. A switchover needs the role `writer`; the bucket is a replica afterwards. A promotion
/// needs a replica that is not syncing, outranks its fence, retires its shadow, and pauses maintenance.
/// Errc::site_conflict.
struct BeginTerm {
  using Response = BoundBucket;
  BucketId bucket;
  Term::Kind kind = Term::Kind::switchover;
  SiteRef writer;
  std::uint64_t expected_term = 0;  ///< The number of the last of Binding::terms.
};

/// Changes the members that are set. None of this is logged.
struct ChangeBinding {
  using Response = BoundBucket;
  BucketId bucket;
  std::optional<Term> fence;  ///< Ignored unless it outranks all known terms. It makes a writer a replica.
  std::optional<Problem> problem;
  std::optional<bool> maintenance_paused;
  /// Removes the binding and the peers' consumers, so the bucket is writable. Errc::site_conflict while it syncs.
  bool unbind = false;
};

/// Records that the writer deleted a replicated bucket. Absence alone never deletes a replica.
struct DeletedBucket {
  Uuid uuid;
  std::string name;
  std::vector<Term> terms;
  Position last;
};
/// DeleteBucket at a writer, and `retire_deleted`, store the entry (group_scope, kDeletedKind, uuid in hexadecimal).
inline constexpr std::string_view kDeletedKind = "site-deleted";

/// False if the copy is ahead of the deletion or has diverged from it. The copy then stays.
bool is_deleted_by(const BoundBucket& copy, const DeletedBucket& deleted);

/// Frees the name of a replica whose writer deleted the bucket, and retires it. Changes that only this site has are
/// kept aside. Errc::site_conflict unless `is_deleted_by`.
Task<> retire_deleted(Client& client, BucketId replica, DeletedBucket deleted);

// --- queries ---

struct GetBinding {
  using Response = std::optional<BoundBucket>;
  BucketId bucket;
};

/// In the order of bucket ids, including hidden buckets. A page is one snapshot.
struct ListBindings {
  using Response = Page<BoundBucket>;
  BucketId scope;  ///< A `group_scope`.
  BucketId after_bucket;
};

}  // namespace firn::metadata
