# The parts of MinIO's admin API that mc uses for identities.
firn_library(minio_admin
  SOURCES
    skeleton.cpp
  HEADERS
    include/firn/minio_admin/admin_service.h
  DEPS base gateway identity metadata_client objects policy
  LINKS Boost::json Argon2::argon2 OpenSSL::Crypto Zip::zip
  PCH_FROM services)
