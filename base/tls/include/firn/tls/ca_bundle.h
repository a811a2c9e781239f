#pragma once

#include <string>

struct ssl_ctx_st;

/// The trust store of a server's outgoing TLS: the host's CA bundle, the hashed certificates in /etc/ssl/certs,
/// SSL_CERT_FILE, and the files in SSL_CERT_DIR and in one further directory. It does not use the paths that are built
/// into libraries, because the release tarball brings those to other distributions.
///
/// Threads: any. The files are parsed once, and again when they have changed.
namespace firn {

/// Sets the further directory. Empty: none.
void trust_directory(std::string directory);

/// Makes the context verify peers against the trust store.
bool trust_system_authorities(ssl_ctx_st* context);

/// The path of a PEM file with the whole trust store, for a library that makes its own context. It is valid in this
/// process only. Null if the store is empty.
const char* system_ca_bundle();

/// For the CLI, which follows OpenSSL's rules.
/// The host's CA bundle, looked up once. Null if OpenSSL finds CAs by itself, or if the host has no bundle.
const char* openssl_fallback_ca_bundle();

}  // namespace firn
