#include "firn/kms/keys.h"

#include <fmt/format.h>

#include <map>

#include "firn/base/aead.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "key_users.h"

namespace firn::kms {
namespace {

class SiteKeys final : public Keys {
 public:
  SiteKeys(metadata::Client& metadata, Options options, std::unique_ptr<Vault> vault)
      : has_previous_cluster_key_(!options.previous_cluster_key.empty()),
        masters_(std::move(options), std::move(vault)),
        ring_(metadata, masters_),
        bucket_keys_(metadata, masters_, ring_),
        sealer_(masters_, ring_) {}

  objects::KeySource& bucket_keys() override { return bucket_keys_; }
  metadata::Sealer& sealer() override { return sealer_; }
  Task<Status> status() override;
  Task<std::uint64_t> rotate(std::string from, std::string to) override;
  jobs::Job job() override {
    return {.name = "sealing-keys",
            .scope = jobs::Scope::cluster_leader,
            .interval = std::chrono::hours(24),
            .step = [this](jobs::Run& /*run*/) { return protect_sealing_keys(); },
            .fenced = false};
  }
  void stop() override { masters_.stop(); }

 private:
  /// Tries the wrapper on one of its keys, or on a random one. Returns the problem, if any.
  boost::asio::awaitable<std::string> probe(Wrapper wrapper, const StoredKey* sample);
  Task<jobs::Outcome> protect_sealing_keys();

  const bool has_previous_cluster_key_;
  MasterKeys masters_;
  KeyRing ring_;
  BucketKeys bucket_keys_;
  SecretSealer sealer_;
};

boost::asio::awaitable<std::string> SiteKeys::probe(Wrapper wrapper, const StoredKey* sample) {
  Result<std::string> result;
  if (sample != nullptr) {
    result = co_await masters_.unwrap(std::move(wrapper), sample->id, sample->wrapped);
  } else {
    result = co_await masters_.wrap(std::move(wrapper), Uuid(), aead_key());
  }
  co_return result ? std::string() : result.error().detail;
}

Task<Status> SiteKeys::status() {
  struct Use {
    MasterKeyStatus status;
    const StoredKey* sample = nullptr;
  };
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await ring_.list());
  std::map<Wrapper, Use> uses;
  if (masters_.best().is_master_key()) uses[masters_.best()];
  for (const ListedKey& listed : keys) {
    Use& use = uses[listed.key.wrapper];
    use.sample = &listed.key;
    ++(listed.key.bucket.empty() ? use.status.sealing_keys : use.status.bucket_keys);
  }
  Status status{.default_key = masters_.best().name};
  for (auto& each : uses) {
    MasterKeyStatus& row = status.master_keys.emplace_back(each.second.status);
    row.name = each.first.name;
    row.source = to_string(each.first.source);
    row.problem = co_await probe(each.first, each.second.sample);
  }
  co_return status;
}

Task<std::uint64_t> SiteKeys::rotate(std::string from, std::string to) {
  CO_TRY_LET(const Wrapper target, masters_.find(to));
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await ring_.list());
  std::uint64_t count = 0;
  for (const ListedKey& listed : keys) {
    const Wrapper& current = listed.key.wrapper;
    if (!from.empty() && current.name != from) continue;
    const Wrapper& next = from.empty() && to.empty() && current.is_master_key() ? current : target;
    CO_TRY(co_await ring_.rewrap(listed, next));
    ++count;
  }
  if (count == 0 && !from.empty()) CO_TRY(masters_.find(from));
  log::info("wrapped {} stored keys again", count);
  co_return count;
}

Task<jobs::Outcome> SiteKeys::protect_sealing_keys() {
  const Wrapper best = masters_.best();
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await ring_.list());
  std::uint64_t count = 0;
  for (const ListedKey& listed : keys) {
    const Source source = listed.key.wrapper.source;
    if (listed.key.wrapper.is_master_key()) continue;
    if (source >= best.source && !(source == Source::cluster_key && has_previous_cluster_key_)) continue;
    CO_TRY(co_await ring_.rewrap(listed, best));
    ++count;
  }
  if (count == 0) co_return jobs::Outcome{};
  log::info("wrapped {} sealing keys by the {}", count, best.is_master_key() ? "master key" : "current key");
  co_return jobs::Outcome{jobs::Outcome::Kind::worked, fmt::format("wrapped {} keys again", count)};
}

}  // namespace

Result<std::unique_ptr<Keys>> Keys::make(Runtime& runtime, metadata::Client& metadata, Options options) {
  std::unique_ptr<Vault> vault;
  if (!options.vault.url.empty()) {
    const auto url = outbound::parse_url(options.vault.url);
    if (!url) return client_error(Errc::invalid_argument, "--vault-url: " + url.error().message);
    vault = std::make_unique<Vault>(runtime, options.vault, *url);
  }
  return std::unique_ptr<Keys>(std::make_unique<SiteKeys>(metadata, std::move(options), std::move(vault)));
}

}  // namespace firn::kms
