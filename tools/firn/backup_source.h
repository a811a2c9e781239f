#pragma once

#include <boost/json/object.hpp>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "command.h"
#include "firn/backup/store.h"
#include "firn/base/running.h"

// Reads backup locations without a server.

namespace firn::cli {

inline constexpr Option kStoreUrl{"--url", Option::Kind::text, "URL",
                                  "The endpoint of the S3 store. The default is firnd's setting backup-url."};
inline constexpr Option kStoreRegion{"--region", Option::Kind::text, "REGION", "The region of the bucket."};
inline constexpr Option kStoreCredentials{
    "--credentials-file", Option::Kind::existing_file, "FILE",
    "Read FIRN_REMOTE_ACCESS_KEY and FIRN_REMOTE_SECRET_KEY from this file's NAME=VALUE lines."};
inline constexpr Option kStoreAuthorities =
    remote_ca_option("--store-ca-file", "Trust only these PEM certificates for the S3 store.");

/// A local directory or s3://BUCKET/PREFIX. The four options above and FIRN_REMOTE_* override firnd's backup settings,
/// whose keys are only sent to their own URL.
Result<backup::Location> find_location(const std::string& text, const Arguments& arguments,
                                       const Environment& environment);

/// Threads: blocks the main thread.
class BackupSource {
 public:
  struct Chosen {
    std::string name;            ///< For messages.
    std::filesystem::path path;  ///< Valid while the source lives.
    std::string previous = {};   ///< The backup before it, if it was chosen as the newest.
  };

  /// Whether `name`, a Chosen::name, is the newest backup at the schedule's target, and its hold is in force.
  bool is_held(const std::string& name, const backup::Location& target, const Uuid& cluster);
  Result<boost::json::object> list(const backup::Location& location);
  /// `text` is a file, "-", an object, or a location. At a location it chooses the newest backup of `drives`' cluster.
  /// Downloads and standard input are kept in $TMPDIR.
  Result<Chosen> fetch(const std::string& text, const std::vector<std::filesystem::path>& drives,
                       const Arguments& arguments, const Environment& environment);

 private:
  Result<std::vector<backup::StoredFile>> files_at(const backup::Location& location);
  Result<backup::File> stage(const Environment& environment);
  Result<Chosen> read_input(const Environment& environment);
  Result<Chosen> take(const backup::Location& location, const std::string& name, const Environment& environment);

  Runtime runtime_{1};
  Running running_{runtime_};
  std::optional<backup::File> staged_;
};

}  // namespace firn::cli
