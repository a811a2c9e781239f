#include "site_duties.h"

#include <fmt/format.h>

#include <charconv>
#include <string>
#include <utility>

#include "firn/metadata/table_queue.h"

namespace firn::iceberg {
namespace {

/// Entries in the scope of the table's group. Key: the bucket's id in hexadecimal, then the table's key. No value.
struct Wait {
  std::string_view kind;
  bool metadata::BucketDuties::* until;
  bool for_brake = false;
};
constexpr Wait kWaits[]{{"table-awaits-writer", &metadata::BucketDuties::writes},
                        {"table-awaits-resume", &metadata::BucketDuties::deletes_table_files, true}};
constexpr std::size_t kDutyBucketDigits = 16;

/// Queues the tables before it removes their entries. A run that finds the limit again writes a new revision.
Task<std::size_t> queue_page(metadata::Client& client, metadata::ListEntries query) {
  CO_TRY_LET(const auto page, co_await client.read(query));
  if (page.rows.empty()) co_return std::size_t{0};
  std::vector<std::string> tables;
  metadata::ChangeEntries removal{.scope = query.scope};
  for (const metadata::Entry& entry : page.rows) {
    tables.push_back(entry.key.substr(kDutyBucketDigits));
    removal.changes.push_back(remove_entry(query.kind, entry.key));
    removal.changes.back().expected = entry.revision;
  }
  CO_TRY(co_await queue_tables(client, query.scope, std::move(tables)));
  const auto removed = co_await client.execute(std::move(removal));
  if (!removed && removed.code() != Errc::revision_mismatch) co_return removed.error();
  co_return page.rows.size();
}

/// Reads one entry of each bucket that still has to wait.
Task<std::size_t> queue_waiting(metadata::Client& client, const jobs::Run& run, Wait wait) {
  metadata::ListEntries first{.scope = metadata::group_scope(run.group()), .kind = std::string(wait.kind), .limit = 1};
  std::size_t queued = 0;
  while (!run.stopping()) {
    CO_TRY_LET(const auto page, co_await client.read(first));
    if (page.rows.empty()) break;
    const std::string digits = page.rows.front().key.substr(0, kDutyBucketDigits);
    first.start_after = digits + '\xFF';
    BucketId bucket;
    std::from_chars(digits.data(), digits.data() + digits.size(), bucket.value, 16);
    const auto duties = co_await metadata::read_duties(client, bucket);
    if (!duties && duties.code() != Errc::no_such_bucket) co_return duties.error();
    if (duties && !(*duties.*wait.until)) continue;
    const metadata::ListEntries rest{
        .scope = first.scope, .kind = first.kind, .prefix = digits, .limit = metadata::kEntryChangesMax};
    CO_TRY_LET(const std::size_t count, co_await queue_page(client, rest));
    queued += count;
  }
  co_return queued;
}

}  // namespace

std::string_view TableDuties::pause_reason(const JobKind& kind) const {
  // Another catalog may name files that this site has not received. Restoring the trash only brings files back.
  const bool deletes = kind.fills_trash || kind.id == JobId::empty_trash || kind.id == JobId::retain;
  const bool affected = is_remote ? kind.id != JobId::restore_trash : deletes;
  // A copy of this store would commit files that only the copy has.
  if (braked && affected) return "Deletion is paused. See `firn deletion resume --dry-run`.";
  if (duties.deletes_table_files || !affected) return {};
  return "Paused since a promotion or a site removal. Check the tables, then run `firn site resume`.";
}

void await_duties(const TableDuties& limited, std::string_view table, Changes& changes) {
  for (const Wait& wait : kWaits) {
    if (limited.duties.*wait.until && !(wait.for_brake && limited.braked)) continue;
    changes.push_back(put_entry(wait.kind, fmt::format("{:016x}{}", limited.bucket.value, table)));
    return;
  }
}

Task<jobs::Outcome> queue_waiting_tables(SchedulerContext& context, jobs::Run& run) {
  std::size_t queued = 0;
  for (const Wait& wait : kWaits) {
    if (wait.for_brake && context.is_braked(false)) continue;
    CO_TRY_LET(const std::size_t count, co_await queue_waiting(context.metadata, run, wait));
    queued += count;
  }
  if (queued == 0) co_return jobs::Outcome{};
  co_return jobs::Outcome{jobs::Outcome::Kind::more, fmt::format("tables queued: {}", queued)};
}

}  // namespace firn::iceberg
