# Loads certificates and keys, and reloads them when their files change.
firn_library(tls
  SOURCES
    pem.cpp
    pem.h
    tls_files.cpp
    tls_reloader.cpp
  HEADERS
    include/firn/tls/tls_files.h
  DEPS base
  LINKS OpenSSL::SSL OpenSSL::Crypto)
