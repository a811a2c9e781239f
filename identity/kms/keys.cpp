#include "firn/kms/keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "firn/base/aead.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "key_users.h"

namespace firn::kms {
namespace {

struct Rotation {
  std::string from;  ///< Empty: all keys.
  bool keeps_master_keys = false;
  Wrapper target = {};
  std::set<Uuid> seen = {};
  std::set<Wrapper> retired = {};
  std::uint64_t rewrapped = 0;
  std::string problem = {};  ///< Why the last key was skipped.
};

std::string dismissal_entry(const MasterKeyStatus& key) {
  return fmt::format("kms/dismissed/{}/{}", key.source, key.name);
}

class SiteKeys final : public Keys {
 public:
  SiteKeys(metadata::Client& metadata, Options options, std::unique_ptr<Vault> vault)
      : metadata_(metadata),
        has_previous_cluster_key_(!options.previous_cluster_key.empty()),
        all_have_cluster_key_(options.accepted_cluster_key.empty() ? nullptr : options.all_have_cluster_key),
        masters_(std::move(options), std::move(vault)),
        ring_(metadata, masters_),
        bucket_keys_(metadata, masters_, ring_),
        sealer_(masters_, ring_) {}

  objects::KeySource& bucket_keys() override { return bucket_keys_; }
  metadata::Sealer& sealer() override { return sealer_; }
  Task<Status> status() override;
  Task<std::vector<std::string>> dismiss() override;
  Task<std::uint64_t> rotate(std::string from, std::string to) override;
  jobs::Job job() override {
    return {.name = "sealing-keys",
            .scope = jobs::Scope::cluster_leader,
            .interval = all_have_cluster_key_ ? std::chrono::seconds(10) : std::chrono::hours(24),
            .step = [this](jobs::Run& /*run*/) { return protect_sealing_keys(); },
            .fenced = false};
  }
  void stop() override { masters_.stop(); }

 private:
  /// Tries the wrapper on its keys (on one, if it is in Vault), or on a random one. Returns the problem, if any.
  boost::asio::awaitable<std::string> probe(Wrapper wrapper, std::vector<const StoredKey*> keys);
  /// Creates the sealing key of `owner` under `wrapper`, unless it exists.
  Task<> ensure_sealing_key(Wrapper owner, Wrapper wrapper);
  /// Skips the keys that the settings cannot unwrap.
  Task<> rotate_unseen(Rotation& rotation);
  Task<> check_master_keys();
  Task<jobs::Outcome> protect_sealing_keys();

  metadata::Client& metadata_;
  const bool has_previous_cluster_key_;
  const std::function<bool()> all_have_cluster_key_;  // Empty unless the cluster key is being changed.
  MasterKeys masters_;
  KeyRing ring_;
  BucketKeys bucket_keys_;
  SecretSealer sealer_;
  std::chrono::steady_clock::time_point check_due_{};  // Keeps its warnings rare while the job runs often.
};

boost::asio::awaitable<std::string> SiteKeys::probe(Wrapper wrapper, std::vector<const StoredKey*> keys) {
  if (keys.empty()) {
    const Result<std::string> wrapped = co_await masters_.wrap(std::move(wrapper), Uuid(), aead_key());
    co_return wrapped ? std::string() : wrapped.error().detail;
  }
  if (wrapper.source == Source::vault) keys.resize(1);
  std::string problem;
  std::size_t failures = 0;
  for (const StoredKey* const key : keys) {
    const Result<std::string> secret = co_await masters_.unwrap(wrapper, key->id, key->wrapped);
    if (secret) continue;
    problem = secret.error().detail;
    ++failures;
  }
  if (failures != 0 && failures != keys.size()) problem += fmt::format(" for {} of its {} keys", failures, keys.size());
  co_return problem;
}

Task<Status> SiteKeys::status() {
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await ring_.list());
  std::map<Wrapper, std::vector<const StoredKey*>> uses;
  if (masters_.best().is_master_key()) uses[masters_.best()];
  for (const ListedKey& listed : keys) uses[listed.key.wrapper].push_back(&listed.key);
  Status status{.default_key = masters_.best().name};
  status.needs_accepted_key = std::ranges::any_of(keys, [this](const ListedKey& listed) {
    return masters_.needs_accepted_key(listed.key.wrapper, listed.key.id, listed.key.wrapped);
  });
  for (const auto& each : uses) {
    MasterKeyStatus& row = status.master_keys.emplace_back();
    row.name = each.first.name;
    row.source = to_string(each.first.source);
    for (const StoredKey* const key : each.second) ++(key->bucket.empty() ? row.sealing_keys : row.bucket_keys);
    row.problem = co_await probe(each.first, each.second);
    const std::string entry = dismissal_entry(row);
    const Result<std::string> dismissal = co_await metadata_.find_config(entry);
    if (dismissal.value_or("").empty()) continue;
    if (row.problem.empty()) CO_TRY(co_await metadata_.put_config(entry, std::string()));
    row.dismissed = !row.problem.empty();
  }
  co_return status;
}

Task<std::vector<std::string>> SiteKeys::dismiss() {
  CO_TRY_LET(const Status current, co_await status());
  std::vector<std::string> names;
  for (const MasterKeyStatus& key : current.master_keys) {
    if (key.problem.empty()) continue;
    if (!key.name.empty() && key.name == current.default_key) {
      co_return client_error(Errc::invalid_request, fmt::format("Master key {} is the default key. Restart every node "
                                                                "with a new key under another name first.",
                                                                key.name));
    }
  }
  for (const MasterKeyStatus& key : current.master_keys) {
    if (key.problem.empty()) continue;
    CO_TRY(co_await metadata_.put_config(dismissal_entry(key), std::string("1")));
    names.push_back(key.name.empty() ? key.source : key.name);
  }
  co_return names;
}

Task<> SiteKeys::ensure_sealing_key(Wrapper owner, Wrapper wrapper) {
  const std::string slot = sealing_slot(owner);
  CO_TRY_LET(const std::optional<StoredKey> key, co_await ring_.read_in(slot));
  if (!key) CO_TRY(co_await ring_.create_in(slot, std::string(), std::move(wrapper)));
  co_return Unit{};
}

Task<> SiteKeys::rotate_unseen(Rotation& rotation) {
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await ring_.list());
  for (const ListedKey& listed : keys) {
    const Wrapper& current = listed.key.wrapper;
    if (!rotation.from.empty() && current.name != rotation.from) continue;
    if (!rotation.seen.insert(listed.key.id).second) continue;
    if (current.source != Source::vault) {
      const Result<std::string> secret = co_await masters_.unwrap(current, listed.key.id, listed.key.wrapped);
      if (!secret) {
        rotation.problem = secret.error().detail;
        continue;
      }
    }
    const Wrapper& next = rotation.keeps_master_keys && current.is_master_key() ? current : rotation.target;
    CO_TRY(co_await ring_.rewrap(listed, next));
    ++rotation.rewrapped;
    if (current.is_master_key() && current != next) rotation.retired.insert(current);
  }
  co_return Unit{};
}

Task<std::uint64_t> SiteKeys::rotate(std::string from, std::string to) {
  Rotation rotation{.from = from, .keeps_master_keys = from.empty() && to.empty()};
  CO_TRY_LET(rotation.target, masters_.find(to));
  CO_TRY(co_await rotate_unseen(rotation));
  if (rotation.seen.empty() && !from.empty()) {
    CO_TRY_LET(const Wrapper unused, masters_.find(from));
    if (unused.source == Source::setting && unused != rotation.target) rotation.retired.insert(unused);
  }
  // New bucket keys follow the sealing key of their master key's name. The second pass finds those created until then.
  for (const Wrapper& retired : rotation.retired) CO_TRY(co_await ensure_sealing_key(retired, rotation.target));
  if (!from.empty()) CO_TRY(co_await rotate_unseen(rotation));
  log::info("wrapped {} stored keys again", rotation.rewrapped);
  if (rotation.problem.empty()) co_return rotation.rewrapped;
  co_return client_error(Errc::kms_unavailable, fmt::format("Rewrapped {} of {} keys: {}", rotation.rewrapped,
                                                            rotation.seen.size(), rotation.problem));
}

Task<> SiteKeys::check_master_keys() {
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await ring_.list());
  std::set<std::string> problems;
  for (const ListedKey& listed : keys) {
    const StoredKey& key = listed.key;
    if (key.wrapper.source == Source::vault && masters_.has(key.wrapper)) continue;
    const Result<std::string> secret = co_await masters_.unwrap(key.wrapper, key.id, key.wrapped);
    if (!secret) problems.insert(secret.error().detail);
  }
  for (const std::string& problem : problems) log::warn("cannot unwrap stored keys: {}; see firn kms status", problem);
  // Binds the default key's name to its value before the first secret is stored.
  const Wrapper best = masters_.best();
  if (best.source != Source::setting) co_return Unit{};
  const Result<> bound = co_await ensure_sealing_key(best, best);
  if (bound.code() == Errc::feature_level_required) co_return Unit{};
  co_return bound;
}

Task<jobs::Outcome> SiteKeys::protect_sealing_keys() {
  if (std::chrono::steady_clock::now() >= check_due_) {
    CO_TRY(co_await check_master_keys());
    check_due_ = std::chrono::steady_clock::now() + std::chrono::hours(1);
  }
  const Wrapper best = masters_.best();
  CO_TRY_LET(const std::vector<ListedKey> keys, co_await ring_.list());
  std::uint64_t count = 0;
  for (const ListedKey& listed : keys) {
    const Source source = listed.key.wrapper.source;
    if (listed.key.wrapper.is_master_key()) continue;
    const bool has_old_key = all_have_cluster_key_
                                 ? masters_.needs_accepted_key(listed.key.wrapper, listed.key.id, listed.key.wrapped) &&
                                       all_have_cluster_key_()
                                 : source == Source::cluster_key && has_previous_cluster_key_;
    if (source >= best.source && !has_old_key) continue;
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
