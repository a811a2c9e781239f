#pragma once

#include <memory>
#include <string>

#include "firn/base/runtime.h"
#include "firn/gateway/admin.h"
#include "firn/gateway/service.h"
#include "firn/identity/directory.h"
#include "firn/ldap/server.h"
#include "firn/objects/store.h"

namespace firn::minio_admin {

/// MinIO's admin API at /minio/admin. The arguments must outlive the service. `ldap` may be null.
std::unique_ptr<gateway::Service> make_service(identity::Directory& directory, objects::Store& store, Runtime& runtime,
                                               gateway::AdminHandler& admin, ldap::Server* ldap);
gateway::Mount mount_of(gateway::Service& service);
/// /minio/kms, where every request gets an error that names `firn kms`.
gateway::Mount kms_mount_of(gateway::Service& service);

}  // namespace firn::minio_admin
