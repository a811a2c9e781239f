#include "writer/work_list.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <span>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/iceberg/metadata_file.h"
#include "firn/import/report.h"
#include "firn/metadata/system_prefix.h"
#include "firn/push/batch.h"
#include "firn/push/rules.h"

namespace firn::bucket_backup {
namespace {

using push::Item;

constexpr std::size_t kWorkKeysMax = 10'000;
constexpr std::uint64_t kWorkBytesMax = 16ULL << 30;
/// A Batch takes quadratic time.
constexpr std::size_t kBatchItems = 500;
constexpr std::int64_t kChecksumsAtOnce = 8;
constexpr std::size_t kReasonBytesMax = 300;

/// Empty if the version can be sent.
std::string obstacle_to(const Settings& settings, std::string_view key, const metadata::Object& version) {
  const metadata::Encryption& encryption = version.attributes.encryption;
  if (key.starts_with(kOwnPrefix)) return "the backup needs this prefix for itself";
  if (encryption.mode == metadata::EncryptionMode::sse_c) {
    return "it is encrypted with a customer-provided key (SSE-C), which Firn does not store";
  }
  if (encryption.is_on() && !settings.target.url.starts_with("https://")) {
    return "it is encrypted, and the target has no TLS";
  }
  return {};
}

/// The index keeps the tags, the lock and the storage class. At the target, they could defeat its own lock and expiry.
Item item_for(const Settings& settings, const std::string& key, const Wanted& wanted) {
  Item item{.delivery = {.key = target_key(key),
                         .version = wanted.version.value_or(metadata::Object{.delete_marker = true})}};
  metadata::Object& version = item.delivery.version;
  version.changed = 0;
  version.attributes.tags.clear();
  version.attributes.storage_class.clear();
  version.attributes.retention = {};
  version.attributes.legal_hold = metadata::LegalHold::unset;
  item.delivery.kms_key = settings.kms_key;
  item.delivery.compare_first = wanted.target == Wanted::Target::may_have_it;
  item.delivery.distrusts_target = wanted.target == Wanted::Target::damaged;
  return item;
}

Task<> save_nothing(std::size_t /*count*/) { co_return Unit{}; }

Task<> deliver_all(const push::Link& link, std::span<Item> items) {
  while (!items.empty()) {
    const std::span<Item> some = items.first(std::min(items.size(), kBatchItems));
    push::Batch batch(link, some, some.size(), save_nothing);
    CO_TRY_LET(const std::size_t count, co_await batch.run());
    CO_TRY(FIRN_INVARIANT(count == some.size()));
    for (const Item& item : some) {
      // These concern all objects, and a point without them would be of no use.
      const bool is_general = item.error.code == Errc::access_denied || item.error.code == Errc::not_implemented;
      if (item.state != Item::State::rejected || !is_general) continue;
      co_return client_error(item.error.code, item.delivery.key + ": " + importing::describe(item.error));
    }
    items = items.subspan(count);
  }
  co_return Unit{};
}

Task<> complete_row(const push::Link& link, const Item& item, Row& row) {
  if (item.state == Item::State::rejected) {
    row.state = Row::State::skipped;
    row.reason = importing::describe(item.error).substr(0, kReasonBytesMax);
    co_return Unit{};
  }
  row.version_id = item.replica.version_id;
  row.etag = item.replica.etag;
  if (row.version_id.empty() || row.version_id == "null") {
    row.state = Row::State::skipped;
    row.reason = "the target keeps no versions of this key";
    co_return Unit{};
  }
  CO_TRY_LET(row.original.checksum, co_await push::whole_checksum(link, item.delivery.version));
  co_return Unit{};
}

}  // namespace

void WorkList::set(const std::string& key, Wanted wanted) {
  Wanted& entry = keys[key];
  if (entry.version) bytes_ -= entry.version->size_bytes;
  entry = std::move(wanted);
  if (entry.version) bytes_ += entry.version->size_bytes;
}

// One large object does not fill it, so that a stream of those cannot keep a backup from its next point.
bool WorkList::is_full() const { return keys.size() >= kWorkKeysMax || (bytes_ >= kWorkBytesMax && keys.size() > 16); }

bool is_left_out(std::string_view key) {
  return key.starts_with(metadata::kTrashRoot) || metadata::is_system_table_file(key);
}

Task<> drop_catalog_files(const push::Link& link, WorkList& work, std::vector<std::string> candidates) {
  std::erase_if(candidates, [](const std::string& key) { return !iceberg::is_catalog_file_name(key); });
  for (std::span<const std::string> rest = candidates; !rest.empty();) {
    const auto keys = rest.first(std::min<std::size_t>(rest.size(), metadata::kPageRowsMax));
    metadata::GetTableClaims query{link.bucket, {}};
    query.keys.assign(keys.begin(), keys.end());
    CO_TRY_LET(const auto claims, co_await link.store.metadata().read(std::move(query)));
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (claims.at(i) != metadata::TableClaim::none) work.keys.erase(keys[i]);
    }
    rest = rest.subspan(keys.size());
  }
  co_return Unit{};
}

Row describe_version(const std::string& key, const metadata::Object& version) {
  const metadata::Attributes& attributes = version.attributes;
  return {.key = key,
          .size_bytes = version.size_bytes,
          .original = {.modified_ms = version.modified_ms,
                       .etag = version.etag,
                       .storage_class = attributes.storage_class,
                       .tags = attributes.tags,
                       .retention = attributes.retention,
                       .legal_hold = attributes.legal_hold,
                       .encryption = {attributes.encryption.mode, attributes.encryption.kms_key,
                                      attributes.encryption.kms_context}}};
}

bool describes(const Row& row, const metadata::Object& version) {
  const importing::Original& original = row.original;
  const metadata::Attributes& attributes = version.attributes;
  return row.size_bytes == version.size_bytes && original.modified_ms == version.modified_ms &&
         original.etag == version.etag && original.tags == attributes.tags &&
         original.retention == attributes.retention && original.legal_hold == attributes.legal_hold;
}

Task<std::vector<Row>> send(const push::Link& link, const Settings& settings, const WorkList& work) {
  std::vector<Row> rows;
  // In this order, so that an engine that reads the target meanwhile finds the files that a commit names.
  std::vector<Item> data, commits, deletions;
  std::map<std::string, std::size_t> row_of;  // By the key at the target.
  for (const auto& [key, wanted] : work.keys) {
    if (!wanted.version) {
      rows.push_back({.key = key, .state = Row::State::deleted});
      if (!key.starts_with(kOwnPrefix)) deletions.push_back(item_for(settings, key, wanted));
      continue;
    }
    Row& row = rows.emplace_back(describe_version(key, *wanted.version));
    row.reason = obstacle_to(settings, key, *wanted.version);
    if (!row.reason.empty()) {
      row.state = Row::State::skipped;
      continue;
    }
    row_of[target_key(key)] = rows.size() - 1;
    (push::is_commit_file(key) ? commits : data).push_back(item_for(settings, key, wanted));
  }
  CO_TRY(co_await deliver_all(link, data));
  CO_TRY(co_await deliver_all(link, commits));
  CO_TRY(co_await deliver_all(link, deletions));
  std::ranges::move(commits, std::back_inserter(data));
  Budget window(kChecksumsAtOnce);
  const std::function<Task<>(std::size_t)> complete = [&](std::size_t i) {
    return complete_row(link, data[i], rows[row_of.at(data[i].delivery.key)]);
  };
  CO_TRY(co_await run_in_window(window, data.size(), 1, complete));
  co_return rows;
}

}  // namespace firn::bucket_backup
