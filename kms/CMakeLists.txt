# Master keys, bucket keys and the sealing of stored secrets.
firn_library(kms
  SOURCES
    skeleton.cpp
  HEADERS
    include/firn/kms/keys.h
  DEPS base jobs metadata_client objects outbound
  LINKS Boost::json OpenSSL::Crypto
  PCH_FROM services)
