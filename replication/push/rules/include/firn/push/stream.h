#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/consumers.h"
#include "firn/push/configuration.h"

/// A stream is the replication of one bucket to one target. Its progress is a consumer of the bucket's change log.
namespace firn::push {

inline constexpr std::string_view kConsumerPrefix = "push/";
/// The entry (bucket, kFailuresKind, target) is a FailureList.
inline constexpr std::string_view kFailuresKind = "replication-failures";
/// The cursor stops at a further failure. With keys of 1 KiB, the list still fits into an entry.
inline constexpr std::size_t kFailuresMax = 100;

/// A scan reads the bucket once for each kind of version, so that tables stay valid. The numbers are on disk.
enum class ScanPass : std::uint8_t { none = 0, data = 1, commit_files = 2, delete_markers = 3 };

// These three structs are stored by member position (wire.h): append only.

/// Consumer::state. The log has delivered the versions above `since`. A scan delivers the state of the bucket at
/// `since`, as far as it `covers` it.
struct StreamState {
  std::uint64_t generation = 0;  ///< The rules that the other members refer to.
  std::uint64_t since = 0;
  std::uint64_t floor = 0;  ///< Versions up to this sequence number are older than the rules.
  bool everything = false;  ///< A resync has asked for those too.
  ScanPass pass = ScanPass::none;
  metadata::Position cursor;  ///< Differs from the consumer's if that was restarted.
  std::uint32_t failed = 0;   ///< The length of the FailureList.
  std::string error;          ///< Why the stream does not advance.

  bool covers(const Rule& rule, const metadata::Object& version) const {
    return rule.existing_objects || everything || version.version.sequence > floor;
  }
};

/// A change that was rejected, and that the cursor has passed. It is retried with the version as it is then.
struct Failure {
  std::string key;
  metadata::VersionId version;
  std::uint64_t sequence = 0;    ///< The change's; 0 in a scan.
  bool attributes_only = false;  ///< A change of the tags or the lock.
  std::string error;

  bool is_for(std::string_view other_key, const metadata::VersionId& other) const {
    return key == other_key && version == other && version.sequence == other.sequence;
  }
};

struct FailureList {
  std::vector<Failure> failures;
};

struct StoredFailures {
  std::vector<Failure> failures;
  metadata::Revision revision = metadata::kAbsent;
};
Task<StoredFailures> read_failures(metadata::Client& metadata, BucketId bucket, std::string target);

std::string consumer_name(std::string_view target);
std::string target_of(const metadata::Consumer& consumer);
/// The state as it is stored.
Result<StreamState> state_of(const metadata::Consumer& consumer);

struct Stream {
  metadata::Consumer consumer;
  StreamState state;
  bool unsaved = false;  ///< `open_stream` has changed the state.

  void begin_scan();
};

/// Adapts the state to new rules, and to a restart of the consumer. Read the configuration after the consumer.
Result<Stream> open_stream(metadata::Consumer consumer, const Configuration& configuration);
/// Errc::revision_mismatch or consumer_lost if the consumer has changed since it was read.
Task<> save_stream(metadata::Client& metadata, Stream& stream);

/// Opens and saves the stream, if it exists. `resync` begins a scan of all objects that match the rules.
Task<> refresh_stream(metadata::Client& metadata, BucketId bucket, std::string target, bool resync);

/// In the order of precedence among several targets.
enum class Status : std::uint8_t { completed, unknown, pending, failed };

/// The value of x-amz-replication-status. Status::unknown also if no rule matches.
Task<Status> read_status(metadata::Client& metadata, BucketId bucket, const Configuration& configuration,
                         std::string_view key, const metadata::Object& version);

}  // namespace firn::push
