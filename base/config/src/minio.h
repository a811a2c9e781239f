#pragma once

#include <string>

#include "sources.h"
#include "values.h"

// The conventions of MinIO that go beyond another name for a setting.

namespace firn::config {

/// Lays a command line's values over `values`. As on MinIO, MINIO_VOLUMES overrides the directories after `server`.
void lay_arguments_over(Values& values, const Values& arguments, Warnings& warnings);

/// Fills in tls_cert, tls_key, peer_tls_ca and `ca_directory` from certs_dir. `firnd server` defaults to
/// `config_dir`/certs, and `config_dir` to ~/.minio.
Result<> find_certificates(Settings& settings, const std::string& config_dir, const Environment& environment);

/// Sets `config.parity` and `config.initial_erasure`. Needs the drives and the cluster in `config`.
Result<> take_parity(const Values& values, Config& config);
Result<> take_default_buckets(const Values& values, Config& config);
Result<> take_server_url(const Values& values, Config& config);

}  // namespace firn::config
