# The parts of MinIO's admin API that mc uses, and the import of MinIO's IAM exports. The routes for identities work on
# the directory. Those in server/ have nothing to do with identities: they translate to and from Firn's admin API.
firn_library(minio_admin
  SOURCES
    admin_service.cpp
    call.cpp
    call.h
    iam_export.cpp
    iam_export.h
    iam_import.cpp
    ldap_names.cpp
    policies.cpp
    route_table.cpp
    route_table.h
    sealed_body.cpp
    sealed_body.h
    server/firn_api.cpp
    server/firn_api.h
    server/info.cpp
    server/remote_targets.cpp
    server/settings.cpp
    server/settings.h
    server/sites.cpp
    server/tiers.cpp
    server/trace.cpp
    server/trace.h
    service_accounts.cpp
    unserved.cpp
    users.cpp
    users.h
  HEADERS
    include/firn/minio_admin/admin_service.h
    include/firn/minio_admin/iam_import.h
  DEPS base config gateway identity ldap lifecycle_rules metadata_client objects policy push_rules
  LINKS Argon2::argon2 OpenSSL::Crypto Zip::zip
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
set_source_files_properties(server/info.cpp PROPERTIES COMPILE_DEFINITIONS FIRN_VERSION="${PROJECT_VERSION}")
# It declares the handlers that the other sources define.
set_source_files_properties(route_table.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
