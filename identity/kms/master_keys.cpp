#include "master_keys.h"

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/aead.h"
#include "firn/base/digest.h"

namespace firn::kms {
namespace {

bool is_name(std::string_view name) {
  return name.size() <= kMasterNameBytesMax && name.find_first_not_of('.') != std::string_view::npos &&
         std::ranges::all_of(name,
                             [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.'; });
}

std::string from_cluster_key(const std::string& key) {
  return key.empty() ? std::string() : hmac_sha256(key, "firn sealing key 1");
}

Error cannot_unwrap(const Wrapper& wrapper) {
  if (wrapper.source == Source::cluster_key) {
    return error(Errc::kms_unavailable,
                 "the secrets were sealed under another cluster key; set FIRN_PREVIOUS_CLUSTER_KEY");
  }
  return error(Errc::kms_unavailable, "master key " + wrapper.name + " is not configured, or has another value");
}

}  // namespace

std::string_view to_string(Source source) {
  constexpr auto kNames = std::to_array<std::string_view>({"none", "cluster-key", "setting", "vault"});
  return kNames.at(static_cast<std::size_t>(source));
}

std::string_view master_key_name(std::string_view text) {
  if (!text.starts_with("arn:")) return text.starts_with("alias/") ? text.substr(text.find('/') + 1) : text;
  return text.substr(text.find_last_of(":/") + 1);
}

MasterKeys::MasterKeys(Options options, std::unique_ptr<Vault> vault)
    : options_(std::move(options)), vault_(std::move(vault)) {}

Wrapper MasterKeys::best() const {
  if (vault_) return {Source::vault, vault_->default_key()};
  if (!options_.master_keys.empty()) return {Source::setting, options_.master_keys.front().first};
  return {options_.cluster_key.empty() ? Source::none : Source::cluster_key, {}};
}

Result<Wrapper> MasterKeys::find(std::string_view name) const {
  if (!best().is_master_key()) {
    return client_error(Errc::kms_not_configured, "Server-side encryption needs FIRN_MASTER_KEY or --vault-url.");
  }
  if (name.empty() || name.ends_with("alias/aws/s3")) return best();
  Wrapper wrapper{Source::setting, std::string(master_key_name(name))};
  if (!is_name(wrapper.name)) return client_error(Errc::no_such_kms_key, "The KMS key id is not valid.");
  if (!local_key(wrapper).empty()) return wrapper;
  if (!vault_) return no_such_key(wrapper.name);
  wrapper.source = Source::vault;
  return wrapper;
}

bool MasterKeys::has(const Wrapper& wrapper) const {
  if (wrapper.source == Source::vault) return vault_ != nullptr;
  return wrapper.source == Source::setting && !local_key(wrapper).empty();
}

std::string MasterKeys::local_key(const Wrapper& wrapper) const {
  if (wrapper.source == Source::cluster_key) return from_cluster_key(options_.cluster_key);
  for (const auto& [name, key] : options_.master_keys) {
    if (name == wrapper.name) return key;
  }
  return {};
}

Task<std::string> MasterKeys::wrap(Wrapper wrapper, Uuid id, std::string secret) {
  if (wrapper.source == Source::none) co_return secret;
  if (wrapper.source == Source::vault) {
    if (!vault_) co_return cannot_unwrap(wrapper);
    co_return co_await vault_->encrypt(wrapper.name, to_string(id) + secret);
  }
  const std::string key = local_key(wrapper);
  if (key.empty()) co_return cannot_unwrap(wrapper);
  co_return aead_seal(key, to_string(id), secret);
}

Task<std::string> MasterKeys::unwrap(Wrapper wrapper, Uuid id, std::string wrapped) {
  if (wrapper.source == Source::none) co_return wrapped;
  const std::string context = to_string(id);
  if (wrapper.source == Source::vault) {
    if (!vault_) co_return cannot_unwrap(wrapper);
    CO_TRY_LET(const std::string plaintext, co_await vault_->decrypt(wrapper.name, std::move(wrapped)));
    if (!plaintext.starts_with(context)) co_return cannot_unwrap(wrapper);
    co_return plaintext.substr(context.size());
  }
  const std::array keys{local_key(wrapper), from_cluster_key(options_.previous_cluster_key),
                        from_cluster_key(options_.accepted_cluster_key)};
  for (const std::string& key : keys) {
    if (key.empty()) continue;
    if (auto secret = aead_open(key, context, wrapped)) co_return *std::move(secret);
  }
  co_return cannot_unwrap(wrapper);
}

bool MasterKeys::needs_accepted_key(const Wrapper& wrapper, const Uuid& id, const std::string& wrapped) const {
  if (wrapper.source != Source::cluster_key || options_.accepted_cluster_key.empty()) return false;
  return static_cast<bool>(aead_open(from_cluster_key(options_.accepted_cluster_key), to_string(id), wrapped));
}

void MasterKeys::stop() {
  if (vault_) vault_->stop();
}

}  // namespace firn::kms
