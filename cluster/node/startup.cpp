#include "firn/node/startup.h"

#include <algorithm>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/synced_files.h"
#include "firn/metadata/dialect.h"
#include "firn/node/local_machine.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"

namespace firn::server {

Result<> prepare_start(config::Config& config) {
  if (config.listen_everywhere) config.listen_host = local_machine().all_addresses;
  if (config.parity && config.parity->shards > 0 && config.initial_erasure && !config.erasure &&
      config.initial_erasure->parity == config.parity->shards) {
    log::info("{}: a new store uses erasure coding {}", config.parity->setting,
              config::to_string(*config.initial_erasure));
  }
  std::erase_if(config.default_buckets, [&config](const std::string& name) {
    if (objects::check_bucket_name(name)) return false;
    config.unsupported.push_back("MINIO_DEFAULT_BUCKETS or FIRN_DEFAULT_BUCKETS lists \"" + name +
                                 "\", which is not a valid bucket name (3 to 63 of a-z, 0-9, dot and hyphen)");
    return true;
  });
  auto checked = config::check_against_drives(config);
  for (const auto& warning : std::exchange(config.warnings, {})) log::warn("{}", warning);
  return checked;
}

void mark_drives(const DrivePlan& plan, bool literal) {
  std::vector<std::filesystem::path> marks;
  for (const auto& place : plan.places) {
    if (place.action == DrivePlan::Action::open) marks.push_back(place.path / config::kNormalisedMark);
  }
  if (literal || (!plan.first_start && std::ranges::none_of(marks, is_present))) return;
  for (const auto& mark : marks) {
    if (is_present(mark)) continue;
    // One mark is enough, and opening the drive reports a real failure.
    if (const auto made = make_file(mark); !made) log::warn("{}", made.error().detail);
  }
}

void warn_about_coding(const config::Config& config, erasure::Shape shape, std::size_t drives) {
  if (config.parity && config.parity->shards != shape.parity) {
    log::warn("{} requests {} parity shards, but this store uses erasure coding {}, which is fixed at the first start",
              config.parity->setting, config.parity->shards, config::to_string(shape));
  }
  if (config.initial_erasure == shape && shape.parity == 1 && drives == shape.total()) {
    log::warn("erasure coding {} on {} drives: reads continue with one drive down, but writes fail with 503",
              config::to_string(shape), drives);
  }
}

Result<bool> check_root_in_use(const config::Config& config, const config::Config::Credential& root) {
  const auto checked = config::check_not_well_known(root);
  if (checked) return false;
  if (config.allow_default_credentials) {
    log::warn("the root credential is well known: anyone who can reach this server has full access");
    return false;
  }
  if (!config::is_single_directory(config)) return checked.error();
  log::warn(
      "the root credential is well known: only loopback and private addresses are served, and they have full access");
  return true;
}

Task<> create_default_buckets(objects::Store& store, std::vector<std::string> names) {
  for (const auto& name : names) {
    if (!objects::check_bucket_name(name)) {
      log::warn("the folder {} is ignored: that is not a valid bucket name", name);
      continue;
    }
    const auto found = co_await store.find_bucket(name);
    if (found || found.code() == Errc::replica_not_ready) continue;
    if (found.code() != Errc::no_such_bucket) co_return found.error();
    CO_TRY_LET(const auto dialect, co_await metadata::default_dialect(store.metadata()));
    std::vector<metadata::InitialEntry> entries;
    if (dialect == metadata::BucketDialect::minio) entries.push_back(metadata::minio_dialect_entry());
    const auto created = co_await store.create_bucket(name, {}, std::move(entries));
    // Another node of the cluster may have been first.
    if (created.code() == Errc::bucket_already_exists || created.code() == Errc::bucket_already_owned_by_you) continue;
    if (created.code() == Errc::read_only_replica) continue;  // Another site creates the buckets.
    if (!created) co_return created.error();
    log::info("created the bucket {}", name);
  }
  co_return Unit{};
}

}  // namespace firn::server
