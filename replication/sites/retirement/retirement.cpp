#include "firn/replication/retirement.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/metadata/retired_buckets.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"

namespace firn::replication {
namespace {

namespace json = boost::json;
using metadata::LostChange;
using metadata::Retirement;

/// Commands for one bucket in one pass, so that the other buckets get their turn.
constexpr int kCommandsPerBucket = 64;

/// One page of the report. Each page repeats the summary.
std::string render_report(const Retirement& retirement, const metadata::Page<LostChange>& page) {
  json::array deletions, settings, commits;
  for (const LostChange& lost : page.rows) {
    json::object row{{"sequence", lost.sequence}, {"time_unix_ms", lost.time_ms}, {"action", lost.action}};
    if (lost.kind == LostChange::Kind::deletion) {
      row["key"] = lost.name;
      row["version_id"] = lost.detail;
      deletions.emplace_back(std::move(row));
    } else if (lost.kind == LostChange::Kind::setting) {
      row["name"] = lost.name;
      settings.emplace_back(std::move(row));
    } else {
      row["name"] = lost.name;
      row["metadata_location"] = lost.detail;
      commits.emplace_back(std::move(row));
    }
  }
  json::object report{{"bucket", retirement.name},
                      {"reason", retirement.reason == Retirement::Reason::deleted ? "deleted" : "replaced"},
                      {"fork_sequence", nullptr},
                      {"log_complete", !retirement.log_trimmed},
                      {"kept_versions", retirement.kept_versions},
                      {"kept_bytes", retirement.kept_bytes},
                      {"lost_changes", retirement.lost_changes},
                      {"page", retirement.report_pages + 1},
                      {"last_page", !page.truncated}};
  if (retirement.fork) report["fork_sequence"] = *retirement.fork;
  report["lost_deletions"] = std::move(deletions);
  report["lost_settings"] = std::move(settings);
  report["lost_table_commits"] = std::move(commits);
  return json::serialize(report) + "\n";
}

/// The job's state in one metadata group.
class Retirer {
 public:
  explicit Retirer(const Services& services) : client_(&services.metadata), store_(&services.store) {}

  Task<jobs::Outcome> operator()(jobs::Run& run) {
    const metadata::ListRetirements query{metadata::group_scope(run.group())};
    CO_TRY_LET(const auto page, co_await client_->read(query));
    if (page.rows.empty()) co_return jobs::Outcome{.quiet = jobs::kQuiet};
    CO_TRY(co_await release_names(run, page.rows));
    std::optional<Error> failure;
    for (const Retirement& retirement : page.rows) {
      const Result<> advanced = co_await advance(run, retirement);
      if (run.stopping()) co_return Errc::cancelled;
      if (!advanced && advanced.code() != Errc::no_such_bucket) failure = advanced.error();
    }
    if (failure) co_return *failure;
    if (released_.empty() && !page.truncated) co_return jobs::Outcome{jobs::Outcome::Kind::worked, "no bucket remains"};
    co_return jobs::Outcome{jobs::Outcome::Kind::more, std::to_string(released_.size()) + " retired buckets remain"};
  }

 private:
  /// Returns when no request reads these buckets any more.
  Task<> release_names(jobs::Run& run, const std::vector<Retirement>& retirements) {
    std::set<BucketId> released;
    bool waits = false;
    for (const Retirement& retirement : retirements) {
      released.insert(retirement.bucket);
      if (released_.contains(retirement.bucket)) continue;
      CO_TRY(co_await metadata::release_name(*client_, retirement));
      waits = true;
    }
    if (waits) co_await run.pause(metadata::kRetirementDelay);
    if (run.stopping()) co_return Errc::cancelled;
    released_ = std::move(released);
    co_return Unit{};
  }

  Task<> advance(jobs::Run& run, Retirement retirement) {
    for (int i = 0; i < kCommandsPerBucket && !run.stopping(); ++i) {
      if (retirement.phase == Retirement::Phase::naming) co_return co_await publish(retirement);
      metadata::AdvanceRetirement command{.bucket = retirement.bucket};
      if (retirement.phase == Retirement::Phase::reporting) {
        CO_TRY(co_await store_report_page(retirement));
        command.report_page = retirement.report_pages + 1;
      }
      CO_TRY_LET(std::optional<Retirement> next, co_await client_->execute(command));
      if (!next) {
        note_removed(retirement);
        break;
      }
      retirement = *std::move(next);
    }
    co_return Unit{};
  }

  void note_removed(const Retirement& retirement) {
    released_.erase(retirement.bucket);
    if (retirement.log_trimmed) {
      log::warn(
          "bucket {}: no version had to be kept aside, but the change log was trimmed, so deletions and settings "
          "from after the fork may be lost",
          retirement.name);
    } else {
      log::info("bucket {}: removed the retired copy; nothing had to be kept aside", retirement.name);
    }
  }

  Task<> store_report_page(const Retirement& retirement) {
    const metadata::ListLostChanges query{retirement.bucket};
    CO_TRY_LET(const auto page, co_await client_->read(query));
    const std::string text = render_report(retirement, page);
    objects::TextBody body(text);
    // The report has only names, which are never encrypted. So it needs no master key, whatever the bucket's default.
    CO_TRY_LET(objects::StagedBody staged, co_await store_->stage(retirement.bucket, body));
    Hasher md5(HashAlgorithm::md5);
    md5.update(as_bytes(text));
    metadata::PutObject put{.bucket = retirement.bucket,
                            .key = retirement.report_prefix + std::to_string(retirement.report_pages + 1) + ".json",
                            .conditions = {.if_none_match = "*"},
                            .size_bytes = text.size(),
                            .etag = to_hex(md5.finish()),
                            .attributes = {.content_type = "application/json"},
                            .body = std::move(staged.ref),
                            .cause = {.kind = metadata::Cause::Kind::maintenance}};
    const auto stored = co_await client_->put_object(std::move(put));
    if (stored && staged.committed) staged.committed();
    // An interrupted step may have stored the page already.
    if (!stored && stored.code() != Errc::precondition_failed) co_return stored.error();
    co_return Unit{};
  }

  Task<> publish(const Retirement& retirement) {
    CO_TRY_LET(const std::string name, co_await metadata::publish_returned(*client_, retirement));
    released_.erase(retirement.bucket);
    metrics().counter("firn_site_returned_buckets_total", "Buckets that were created for unreplicated changes").add();
    log::warn("bucket {}: kept {} versions and a report of {} lost changes in bucket {}", retirement.name,
              retirement.kept_versions, retirement.lost_changes, name);
    co_return Unit{};
  }

  metadata::Client* client_;
  objects::Store* store_;
  std::set<BucketId> released_;  ///< Retired buckets that requests can no longer reach.
};

}  // namespace

jobs::Job retirement_job(const Services& services) {
  // Apply orders the steps, so a former leader can do no harm.
  return {.name = "site-retirement",
          .scope = jobs::Scope::group_leader,
          .interval = std::chrono::seconds(1),
          .step = Retirer(services),
          .retry_max = std::chrono::seconds(10),
          .fenced = false};
}

}  // namespace firn::replication
