#include "forecast.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "firn/lifecycle/table_advisor.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/consumers.h"
#include "firn/metadata/delta_protection.h"
#include "firn/metadata/tiers.h"

namespace firn::lifecycle {
namespace {

using metadata::TableClaim;

/// Shared between the rules' prefixes. Reading so many takes about a second.
constexpr std::uint64_t kVersionsMax = 100'000;
constexpr std::uint64_t kUploadsMax = 10'000;
/// Further folders are only counted.
constexpr std::size_t kNamedFoldersMax = 100;

/// The prefixes of the enabled rules, without those that another one covers.
std::vector<std::string> covering_prefixes(const Rules& rules) {
  std::set<std::string> all;
  for (const Rule& rule : rules.rules) {
    if (rule.enabled) all.insert(rule.filter.prefix.value_or(""));
  }
  std::vector<std::string> prefixes;
  for (const std::string& prefix : all) {
    if (prefixes.empty() || !prefix.starts_with(prefixes.back())) prefixes.push_back(prefix);
  }
  return prefixes;
}

using TierNames = std::set<std::string, std::less<>>;

/// The tiers that enabled rules name and this site lacks. Rules are replicated, and tiers are not.
Task<TierNames> find_missing_tiers(metadata::Client& metadata, const Rules& rules) {
  TierNames named, missing;
  for (const Rule& rule : rules.rules) {
    if (!rule.enabled) continue;
    for (const Transition& transition : rule.transitions) named.insert(transition.tier);
    for (const Transition& transition : rule.noncurrent_transitions) named.insert(transition.tier);
  }
  for (const std::string& tier : named) {
    const metadata::GetEntry query{metadata::kClusterScope, std::string(metadata::kTierKind), tier};
    CO_TRY_LET(const auto entry, co_await metadata.read(query));
    if (!entry) missing.insert(tier);
  }
  co_return missing;
}

std::string missing_tier_warning(const std::string& tier) {
  return "This site has no tier " + tier + ", so the rules move nothing to it here. To add it, run `firn tier add " +
         tier + " --url URL --bucket BUCKET`.";
}

void note_spared(const std::string& bucket, const std::set<std::string>& folders, std::vector<std::string>& notes) {
  std::size_t named = 0;
  for (const std::string& folder : folders) {
    if (++named > kNamedFoldersMax) break;
    notes.push_back("Delta protection keeps all objects in s3://" + bucket + "/" + folder + " from expiring.");
  }
  if (folders.size() > kNamedFoldersMax)
    notes.push_back("It spares " + std::to_string(folders.size()) + " folders in all.");
}

/// Adds up the next expiry and the next transition of each version under the rules' prefixes.
class Forecast {
 public:
  Forecast(Services& services, BucketId bucket, const Rules& rules, const TierNames& missing_tiers, UnixMs now_ms)
      : metadata_(services.metadata),
        bucket_(bucket),
        rules_(rules),
        missing_tiers_(missing_tiers),
        evaluator_(rules, services.options.day),
        now_ms_(now_ms) {}

  Task<> read() {
    const std::vector<std::string> prefixes = covering_prefixes(rules_);
    for (const std::string& prefix : prefixes) {
      CO_TRY(co_await read_versions(prefix, kVersionsMax / prefixes.size()));
      CO_TRY(co_await read_uploads(prefix, kUploadsMax / prefixes.size()));
    }
    co_return Unit{};
  }

  void write(boost::json::object& result) const {
    boost::json::array rules;
    for (const Rule& rule : rules_.rules) {
      rules.push_back(boost::json::object{{"id", rule.id},
                                          {"enabled", rule.enabled},
                                          {"prefix", rule.filter.prefix.value_or("")},
                                          {"actions", actions_of(rule)}});
    }
    result["rules"] = std::move(rules);
    result["examined_versions"] = examined_;
    result["table_versions"] = table_versions_;
    result["sample"] = is_sample_;
  }

  const std::set<std::string>& spared() const { return spared_; }

 private:
  struct Total {
    std::uint64_t count = 0, bytes = 0, due = 0;
    UnixMs first_ms = kNever, last_ms = 0;
  };

  boost::json::array actions_of(const Rule& rule) const {
    boost::json::array actions;
    for (const auto& [action, total] : totals_) {
      if (std::get<0>(action) != &rule) continue;
      actions.push_back(boost::json::object{{"action", to_string(std::get<1>(action))},
                                            {"tier", std::get<2>(action)},
                                            {"count", total.count},
                                            {"bytes", total.bytes},
                                            {"due_now", total.due},
                                            {"first_unix_ms", total.first_ms},
                                            {"last_unix_ms", total.last_ms}});
    }
    return actions;
  }

  void add(const std::optional<Action>& action, std::uint64_t size_bytes) {
    if (!action || missing_tiers_.contains(action->tier)) return;
    Total& total = totals_[{action->rule, action->kind, action->tier}];
    ++total.count;
    total.bytes += size_bytes;
    total.due += action->due_ms <= now_ms_ ? 1 : 0;
    total.first_ms = std::min(total.first_ms, std::max(action->due_ms, now_ms_));
    total.last_ms = std::max({total.last_ms, action->due_ms, now_ms_});
  }

  void add_version(const metadata::KeyedVersion& found, TableClaim claim, bool is_oldest,
                   std::optional<std::uint64_t> spared_length) {
    position_ = found.latest ? 0 : position_ + 1;
    ++examined_;
    if (claim == TableClaim::pinned || claim == TableClaim::undecided) {
      ++table_versions_;
      return;
    }
    const Version version{found.key, found.object, found.latest, found.latest && is_oldest,
                          newer_noncurrent_at(position_)};
    const std::optional<Action> expiry = evaluator_.expiry(version);
    if (spared_length && expiry && expiry->kind == Action::Kind::expire_current) {
      ++table_versions_;
      spared_.insert(found.key.substr(0, *spared_length));
    } else {
      add(expiry, found.object.size_bytes);
    }
    if (claim == TableClaim::located && found.latest) return;
    add(evaluator_.transition(version, now_ms_), found.object.size_bytes);
  }

  Task<> read_versions(const std::string& prefix, std::uint64_t budget) {
    metadata::ScanVersions scan{.bucket = bucket_, .prefix = prefix};
    for (const std::uint64_t end = examined_ + budget; examined_ < end;) {
      scan.limit = static_cast<std::uint32_t>(std::min<std::uint64_t>(end - examined_, metadata::kPageRowsMax));
      CO_TRY_LET(auto page, co_await metadata_.read(scan));
      std::vector<metadata::KeyedVersion>& rows = page.rows;
      // Only the next row tells whether a delete marker is alone.
      if (page.truncated && rows.size() > 1 && rows.back().latest && rows.back().object.delete_marker) rows.pop_back();
      metadata::GetTableClaims query{.bucket = bucket_};
      for (const auto& row : rows) query.keys.push_back(row.key);
      CO_TRY_LET(const auto claims, co_await metadata_.read(query));
      metadata::FindSparedFolders folders{.bucket = bucket_, .keys = std::move(query.keys)};
      CO_TRY_LET(const auto found, co_await metadata::find_spared_folders(metadata_, std::move(folders)));
      for (std::size_t i = 0; i < rows.size(); ++i) {
        const bool is_oldest = i + 1 == rows.size() ? !page.truncated : rows[i + 1].latest;
        add_version(rows[i], claims[i], is_oldest, found.spares(i) ? found.folders[i].length : std::nullopt);
      }
      if (!page.truncated) co_return Unit{};
      scan.after = metadata::ScanPoint{rows.back().key, rows.back().object.version.sequence};
    }
    is_sample_ = true;
    co_return Unit{};
  }

  Task<> read_uploads(const std::string& prefix, std::uint64_t budget) {
    if (std::ranges::none_of(rules_.rules, [](const Rule& rule) { return rule.abort_upload_days.has_value(); })) {
      co_return Unit{};
    }
    metadata::UploadQuery query{.bucket = bucket_, .prefix = prefix};
    for (; budget > 0; budget -= query.max_uploads) {
      query.max_uploads = static_cast<std::uint32_t>(std::min<std::uint64_t>(budget, metadata::kPageRowsMax));
      CO_TRY_LET(const metadata::UploadPage page, co_await metadata_.list_uploads(query));
      for (const metadata::Upload& upload : page.uploads) add(evaluator_.abort(upload.key, upload.initiated_ms), 0);
      if (!page.truncated) co_return Unit{};
      query.key_marker = page.next_key_marker;
      query.upload_id_marker = page.next_upload_id_marker;
    }
    is_sample_ = true;
    co_return Unit{};
  }

  metadata::Client& metadata_;
  const BucketId bucket_;
  const Rules& rules_;
  const TierNames& missing_tiers_;
  const Evaluator evaluator_;
  const UnixMs now_ms_;
  std::map<std::tuple<const Rule*, Action::Kind, std::string_view>, Total> totals_;
  std::uint64_t position_ = 0;  ///< The last version's position among its key's versions.
  std::uint64_t examined_ = 0, table_versions_ = 0;
  std::set<std::string> spared_;
  bool is_sample_ = false;
};

Task<boost::json::object> scan_status(metadata::Client& metadata, BucketId bucket) {
  const std::string name(metadata::kLifecycleConsumer);
  CO_TRY_LET(const auto found, co_await metadata::find_consumer(metadata, bucket, name));
  CO_TRY_LET(const metadata::BucketUsage usage, co_await metadata.usage(bucket));
  boost::json::object status;
  if (!found) co_return status;
  const metadata::Consumer& consumer = found->consumer;
  status["running"] = consumer.scanning || consumer.lost;
  status["scanned_versions"] = consumer.scanned_versions;
  status["total_versions"] = count_versions(usage);
  status["pending_changes"] = lag_changes(*found);
  co_return status;
}

}  // namespace

Task<boost::json::object> forecast(Services& services, std::string bucket_name) {
  CO_TRY_LET(const metadata::Bucket bucket, co_await services.metadata.find_bucket(bucket_name));
  CO_TRY_LET(const auto stored, co_await read_rules(services.metadata, bucket.id));
  const UnixMs now_ms = system_clock_source().now_unix_ms();
  boost::json::object result;
  result["bucket"] = bucket.name;
  result["now_unix_ms"] = now_ms;
  result["rules"].emplace_array();
  if (!stored) co_return result;

  CO_TRY_LET(const TierNames missing_tiers, co_await find_missing_tiers(services.metadata, stored->rules));
  Forecast actions(services, bucket.id, stored->rules, missing_tiers, now_ms);
  CO_TRY(co_await actions.read());
  actions.write(result);
  CO_TRY_LET(boost::json::object scan, co_await scan_status(services.metadata, bucket.id));
  result["scan"] = std::move(scan);
  result["paused"] = services.paused();
  CO_TRY_LET(TableFindings findings, co_await services.tables.examine(bucket, stored->rules));
  findings.spared.insert(actions.spared().begin(), actions.spared().end());
  note_spared(bucket.name, findings.spared, findings.notes);
  boost::json::array warnings(findings.warnings.begin(), findings.warnings.end());
  for (const std::string& tier : missing_tiers) warnings.emplace_back(missing_tier_warning(tier));
  result["warnings"] = std::move(warnings);
  result["notes"] = boost::json::array(findings.notes.begin(), findings.notes.end());
  co_return result;
}

}  // namespace firn::lifecycle
