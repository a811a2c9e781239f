#pragma once

#include <string>

struct ssl_ctx_st;

// libcurl and OpenSSL look for CAs where the distribution that built them keeps them. The release tarball brings both
// to other distributions.
namespace firn {

/// Makes the context trust the host's CA bundle, SSL_CERT_FILE, SSL_CERT_DIR, and the hashed certificates in
/// `directory`, which may be null. The files are parsed once, and again when they have changed. Any thread.
bool trust_system_authorities(ssl_ctx_st* context, const char* directory);

/// SSL_CERT_FILE, or else the host's CA bundle, for a library that takes one file. Null if there is neither.
const char* system_ca_bundle();

/// The first existing directory in SSL_CERT_DIR, for a library that takes one directory. Empty if there is none.
std::string system_ca_directory();

/// The host's CA bundle, looked up once. Null if OpenSSL finds CAs by itself, or if the host has no bundle.
const char* openssl_fallback_ca_bundle();

}  // namespace firn
