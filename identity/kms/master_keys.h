#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "firn/kms/keys.h"
#include "vault.h"

namespace firn::kms {

inline constexpr std::size_t kMasterNameBytesMax = 128;

/// The numbers are on disk.
enum class Source : std::uint8_t { none = 0, cluster_key = 1, setting = 2, vault = 3 };
std::string_view to_string(Source source);

/// Names the key that wraps a stored key.
struct Wrapper {
  Source source = Source::none;
  std::string name;  ///< Empty unless it is a master key.

  bool is_master_key() const { return source >= Source::setting; }
  friend auto operator<=>(const Wrapper&, const Wrapper&) = default;
};

/// The keys that the operator has configured.
///
/// Threads: any io thread.
class MasterKeys {
 public:
  /// `vault` may be null.
  MasterKeys(Options options, std::unique_ptr<Vault> vault);

  /// The default master key, else the cluster key, else none.
  Wrapper best() const;
  /// The master key of that name or ARN, or the default one. Only `wrap` finds out whether Vault has it.
  /// Errc::kms_not_configured, no_such_kms_key.
  Result<Wrapper> find(std::string_view name) const;
  /// Whether the settings name this master key, or Vault if it is one of Vault's.
  bool has(const Wrapper& wrapper) const;

  /// The result is bound to `id`.
  Task<std::string> wrap(Wrapper wrapper, Uuid id, std::string secret);
  /// Errc::kms_unavailable.
  Task<std::string> unwrap(Wrapper wrapper, Uuid id, std::string wrapped);
  /// Whether the accepted cluster key wraps this key.
  bool needs_accepted_key(const Wrapper& wrapper, const Uuid& id, const std::string& wrapped) const;
  void stop();

 private:
  /// Empty if it is not configured.
  std::string local_key(const Wrapper& wrapper) const;

  const Options options_;
  const std::unique_ptr<Vault> vault_;
};

/// The name at the end of a KMS key's ARN, or all of `text`.
std::string_view master_key_name(std::string_view text);

}  // namespace firn::kms
