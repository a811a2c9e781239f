#include "writer/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/try.h"
#include "firn/import/report.h"
#include "firn/objects/encryption.h"
#include "firn/push/targets.h"
#include "writer/target_bucket.h"

namespace firn::bucket_backup {
namespace {

constexpr std::uint32_t kKeepDaysDefault = 30, kKeepDaysMax = 3650;
/// The change log holds the bytes of replaced objects for this long.
constexpr std::uint32_t kIntervalSecondsDefault = 300, kIntervalSecondsMax = 3600;
constexpr std::size_t kKmsKeyBytesMax = 2048;

using Warnings = std::vector<std::string>;

/// The backup marks every object as deleted that the source does not have.
Task<> check_contents(Archive& archive, const std::string& bucket, const Settings& settings, bool is_resumed,
                      bool replaces) {
  CO_TRY_LET(const std::optional<CurrentRoot> current, co_await read_current_root(archive));
  if (current && current->root.bucket != bucket) co_return denial("The target holds the backup of another bucket.");
  if (current ? current->root.owner == settings.id : is_resumed) co_return Unit{};
  const outbound::S3Marker start;
  const std::string any, own(kOwnPrefix);
  CO_TRY_LET(const outbound::S3Page own_objects, co_await archive.s3().list_versions(own, start));
  if (!own_objects.entries.empty()) {
    if (replaces) co_return Unit{};
    co_return denial(
        "The target holds an earlier backup. To continue it, add --replace. Restore the bucket first: objects that "
        "it lacks expire at the target.");
  }
  CO_TRY_LET(const outbound::S3Page page, co_await archive.s3().list_objects(any, start));
  const auto is_probe = [](const outbound::S3Entry& entry) { return entry.key.starts_with(push::kProbePrefix); };
  if (std::ranges::all_of(page.entries, is_probe)) co_return Unit{};
  co_return denial("The target's bucket is not empty. A backup needs a bucket of its own.");
}

Task<> settle_versioning(push::Destination& destination) {
  const Result<> versioned = co_await destination.check_versioning();
  if (versioned.code() != Errc::invalid_bucket_state) co_return versioned;
  const Result<> enabled = co_await enable_versioning(destination);
  if (enabled) co_return co_await destination.check_versioning();
  co_return denial("The target's bucket needs versioning, and Firn cannot enable it: " +
                   importing::describe(enabled.error()));
}

Task<> settle_expiry(push::Destination& destination, std::uint32_t keep_days, Warnings& warnings) {
  CO_TRY_LET(Expiry expiry, co_await read_expiry(destination, keep_days));
  if (expiry.is_replaceable) {
    const Result<> set = co_await set_expiry(destination, keep_days);
    if (set) {
      warnings.emplace_back(
          "Firn has set the target's expiry. A thief of this key could shorten it, so withdraw its right "
          "s3:PutLifecycleConfiguration now.");
      CO_TRY_LET(expiry, co_await read_expiry(destination, keep_days));
    }
  }
  if (expiry.state == Expiry::State::too_soon)
    co_return denial("The target would lose points: " + expiry.problem + ".");
  if (!expiry.problem.empty()) warnings.push_back("Check the target: " + expiry.problem + ".");
  co_return Unit{};
}

}  // namespace

Result<> normalize(Settings& settings) {
  // Firn writes only the bucket's own changes, so the target's rules cannot form a loop through it.
  settings.target.allow_onward = true;
  TRY(push::Targets::normalize(settings.target));
  if (settings.keep_days == 0) settings.keep_days = kKeepDaysDefault;
  if (settings.interval_seconds == 0) settings.interval_seconds = kIntervalSecondsDefault;
  if (settings.keep_days > kKeepDaysMax) return refusal("--keep is at most 3,650 days");
  if (settings.interval_seconds > kIntervalSecondsMax) return refusal("--interval is at most an hour");
  const auto is_visible = [](char letter) { return letter > ' ' && letter <= '~'; };
  if (settings.kms_key.size() > kKmsKeyBytesMax || !std::ranges::all_of(settings.kms_key, is_visible)) {
    return refusal("--kms-key is not the name of a key");
  }
  return {};
}

Task<Warnings> admit_target(objects::Store& store, const metadata::Bucket& bucket, const Settings& settings,
                            bool is_resumed, bool replaces) {
  Warnings warnings;
  if (!settings.target.url.starts_with("https://")) {
    CO_TRY_LET(const metadata::Encryption encryption, co_await objects::default_encryption(store, bucket.id));
    if (encryption.is_on()) co_return denial("The bucket is encrypted, so its backup needs an https URL.");
    warnings.emplace_back("Objects travel to this target without TLS, and encrypted ones are left out.");
  }
  push::Destination destination(co_await boost::asio::this_coro::executor, settings.target, push::kProbeTimeout);
  Archive archive(destination.s3());
  CO_TRY(co_await check_contents(archive, bucket.name, settings, is_resumed, replaces));
  CO_TRY(co_await settle_versioning(destination));
  push::Targets targets(store.metadata());
  CO_TRY_LET(const push::Targets::Added probed, co_await targets.probe(settings.target));
  if (probed.target.local) co_return denial("The target is a bucket of this Firn, and would be lost with it.");
  if (probed.warning.empty()) {
    warnings.emplace_back(
        "The key can delete versions at the target, so a thief could destroy the backup. Add a Deny of "
        "s3:DeleteObjectVersion to its policy.");
  }
  CO_TRY(co_await settle_expiry(destination, settings.keep_days, warnings));
  if (settings.target.bucket != bucket.name) {
    warnings.emplace_back("The target's bucket has another name, so engines need a mapping to read tables there.");
  }
  co_return warnings;
}

}  // namespace firn::bucket_backup
