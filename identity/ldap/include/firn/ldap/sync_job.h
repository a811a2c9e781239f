#pragma once

#include <chrono>
#include <cstddef>
#include <string_view>

#include "firn/identity/directory.h"
#include "firn/jobs/job.h"
#include "firn/ldap/server.h"

namespace firn::ldap {

inline constexpr std::string_view kSyncJob = "ldap-sync";

/// Compares the stored LDAP users and groups with the server. It checks all accounts once in each interval, and reads
/// the users' groups in between. While the server is unavailable it fails and changes nothing. The references must
/// outlive the job's steps.
jobs::Job sync_job(Server& server, identity::Directory& directory, std::chrono::seconds interval);

/// Lets the next run make the removals that the job has paused. Returns their number, which may be 0. On any node.
Task<std::size_t> confirm_removals(metadata::Client& metadata);

}  // namespace firn::ldap
