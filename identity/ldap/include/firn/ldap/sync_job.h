#pragma once

#include <chrono>

#include "firn/identity/directory.h"
#include "firn/jobs/job.h"
#include "firn/ldap/server.h"

namespace firn::ldap {

/// Compares every stored LDAP user with the server: it updates their groups, and shuts out those who have left.
/// It also marks the groups that are gone. While the server is unavailable it fails and changes nothing. The references
/// must outlive the job's steps.
jobs::Job sync_job(Server& server, identity::Directory& directory, std::chrono::seconds interval);

}  // namespace firn::ldap
