# OpenID Connect providers and Open Policy Agent.
firn_library(federation
  SOURCES
    code_flow.cpp
    issuer_keys.cpp
    issuer_keys.h
    jwt.cpp
    jwt.h
    opa.cpp
    signing_key.cpp
    signing_key.h
    web_tokens.cpp
  HEADERS
    include/firn/federation/code_flow.h
    include/firn/federation/federation.h
  DEPS base identity outbound policy
  LINKS Boost::json OpenSSL::Crypto
  PCH_FROM services)
