#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/replay.h"
#include "firn/metadata/site_settings.h"
#include "firn/replication/repair.h"

/// The calls by which a replica reads a bucket at another site, which may itself be a replica.
///
/// Errc::no_such_bucket: the site has no bucket of that name and uuid. replica_not_ready: it is syncing itself.
/// access_denied: the caller does not take the bucket. consumer_lost: the caller must sync again.
namespace firn::replication {

struct BucketRef {
  std::string name;
  Uuid uuid;
};

/// The best call for a body that is not in its page. ReadBytes works for every body.
enum class Delivery : std::uint8_t {
  stream = 0,  ///< ReadBytes.
  batch = 1,   ///< ReadBodies.
  delta = 2,   ///< ReadDelta.
};

/// The stored bytes of a version. Records themselves travel without slices and tier.
struct FedBody {
  std::optional<std::string> bytes;  ///< Small bodies come with the page.
  std::string token;                 ///< For ReadBytes, at the same site. Empty if that site has a hole.
  /// Equal for versions that share all their bytes at that site, such as a copy and its source. May be empty.
  std::string content_id;
  Delivery delivery = Delivery::stream;
};

/// Moves the caller's consumer to the head, where the caller's scan starts.
struct BeginSync {
  static constexpr std::string_view kCall = "begin-sync";
  using Response = metadata::SyncStart;
  BucketRef bucket;
};

/// The changes that one command made.
struct FedCommand {
  std::vector<metadata::Change> changes;
  FedBody body;
};
struct LogPage {
  std::vector<FedCommand> commands;  ///< Whole commands, of a few MiB together.
  metadata::Position head;
  std::string identity_mark = {};  ///< The caller must reach it before it commits the page (identities.h).
};
/// Errc::site_diverged if `after` is not a position of this log.
struct ReadLog {
  static constexpr std::string_view kCall = "log";
  using Response = LogPage;
  BucketRef bucket;
  metadata::Position after;
  std::optional<std::uint64_t> through;     ///< The last sequence number that is wanted.
  std::optional<metadata::SyncState> sync;  ///< Changes beyond this scan come without a body.
  std::uint32_t wait_ms = 0;                ///< How long to wait for a first change. At most 10 seconds.
  bool without_bodies = false;              ///< All bodies come as tokens.
  bool knows_delivery = false;              ///< The caller follows FedBody::delivery, so the page may omit bodies.
};

struct ReadSettings {
  static constexpr std::string_view kCall = "settings";
  using Response = metadata::SettingsPage;
  BucketRef bucket;
  std::string after;
};

struct FedVersion {
  metadata::KeyedVersion version;
  FedBody body;
};
struct VersionsPage {
  std::vector<FedVersion> versions;  ///< Ends after the version with which their sizes pass 256 MiB.
  bool truncated = false;
  metadata::Position position;     ///< The snapshot's.
  std::string identity_mark = {};  ///< As in LogPage.
};
struct ReadVersions {
  static constexpr std::string_view kCall = "versions";
  using Response = VersionsPage;
  BucketRef bucket;
  std::optional<metadata::ScanPoint> after;
  bool tokens_only = false;     ///< For a caller that probably has the bytes.
  bool knows_delivery = false;  ///< As in ReadLog.
};

struct FedKey {
  std::string encrypted_secret;  ///< Under the key of the two sites, because the link may be plain HTTP.
  std::string bucket;
  std::string master_key;
};
/// A key that versions of the bucket refer to. Errc::access_denied if it was made for a bucket that the caller does not
/// take; kms_not_configured, kms_unavailable.
struct ReadBucketKey {
  static constexpr std::string_view kCall = "bucket-key";
  using Response = FedKey;
  BucketRef bucket;
  Uuid id;
};

/// A stream (Peers::open). Errc::unreadable_source if the bytes are lost, tier_unavailable if a retry may help,
/// source_changed if the token is stale: read its page again.
struct ReadBytes {
  static constexpr std::string_view kCall = "bytes";
  BucketRef bucket;
  std::string token;
  std::uint64_t offset = 0, length = 0;
};

inline constexpr std::size_t kBatchBodiesMax = 64;
/// A new TCP connection needs seven round trips for this much, and a warm one needs one.
inline constexpr std::uint64_t kBatchBytesMax = 1 << 20;

struct BodyRequest {
  std::string token;
  std::uint64_t length = 0;
};
struct BatchedBody {
  std::optional<std::string> bytes;  ///< Unset if the read failed. ReadBytes then reports the error.
};
struct BodyBatch {
  std::vector<BatchedBody> bodies;  ///< In the order of the request.
};
/// Errc::bad_request beyond the two limits above.
struct ReadBodies {
  static constexpr std::string_view kCall = "bodies";
  using Response = BodyBatch;
  BucketRef bucket;
  std::vector<BodyRequest> bodies;
};

/// Both sites hold the body, its base and the delta in memory.
inline constexpr std::uint64_t kDeltaBodyBytesMax = 16 << 20;

struct BodyDelta {
  std::string frame;  ///< One zstd frame. Its prefix is the base, if the sender has that.
  std::string hash;   ///< XXH3-128 of the body.
};
/// A body as its difference from a version that the caller has. Errors: those of ReadBytes; bad_request if too long.
struct ReadDelta {
  static constexpr std::string_view kCall = "delta";
  using Response = BodyDelta;
  BucketRef bucket;
  BodyRequest body;
  std::optional<VersionName> base;
};

}  // namespace firn::replication
