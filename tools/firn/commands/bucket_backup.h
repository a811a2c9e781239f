#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "command.h"
#include "remote_credentials.h"

// Shared by the commands of `firn backup`.

namespace firn::cli {

/// The options that describe the store at --url.
inline constexpr Option kBackupTargetOptions[]{
    {"--bucket", Option::Kind::text, "BUCKET", "The bucket at the other store. The default is the same name."},
    {"--region", Option::Kind::text, "REGION", "Its region. The default is us-east-1."},
    {"--credentials-file", Option::Kind::existing_file, "FILE",
     "Read the variables from this file's NAME=VALUE lines."},
    remote_ca_option("", "Trust only these PEM certificates for the store."),
    kRoleOption,
    kProxyOption,
    kVirtualHostOption,
};
inline constexpr Option kOtherBackupUrl = limiting(
    {"--url", Option::Kind::text, "URL", "The S3 endpoint of the backup. The default is the bucket's own target."});

/// The route of the argument BUCKET's backup.
Result<std::string> backup_path(const Arguments& arguments);
/// The members of a request that name the target. None without --url.
Result<boost::json::object> backup_target_body(const Arguments& arguments, const Environment& environment);

/// The line of `firn status`. Empty for a server of an earlier release.
std::string bucket_backups_line(const boost::json::object& status);

}  // namespace firn::cli
