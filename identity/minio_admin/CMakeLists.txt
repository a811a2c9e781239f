# The parts of MinIO's admin API that mc uses, and the import of MinIO's IAM exports.
firn_library(minio_admin
  SOURCES
    admin_service.cpp
    call.cpp
    call.h
    iam_export.cpp
    iam_export.h
    iam_import.cpp
    policies.cpp
    route_table.cpp
    route_table.h
    sealed_body.cpp
    sealed_body.h
    service_accounts.cpp
    users.cpp
    users.h
  HEADERS
    include/firn/minio_admin/admin_service.h
    include/firn/minio_admin/iam_import.h
  DEPS base gateway identity metadata_client objects policy
  LINKS Argon2::argon2 OpenSSL::Crypto Zip::zip
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
