# Master keys, bucket keys and the sealing of stored secrets.
firn_library(kms
  SOURCES
    key_ring.cpp
    key_ring.h
    key_users.cpp
    key_users.h
    keys.cpp
    master_keys.cpp
    master_keys.h
    vault.cpp
    vault.h
  HEADERS
    include/firn/kms/keys.h
    include/firn/kms/request_counters.h
  DEPS base jobs metadata_client objects outbound
  LINKS Boost::json OpenSSL::Crypto
  PCH_FROM services)
