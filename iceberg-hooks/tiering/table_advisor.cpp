#include "firn/iceberg/table_advisor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/wording.h"
#include "firn/metadata/delta_protection.h"
#include "firn/metadata/table_queue.h"
#include "firn/objects/store.h"
#include "foreign_tables.h"
#include "transition_rules.h"

namespace firn::iceberg {
namespace {

using lifecycle::Rule;

/// Further tables are only counted.
constexpr std::size_t kListedTablesMax = 100;
/// Writers put a table's properties before its snapshots.
constexpr std::uint64_t kPropertiesProbeBytes = 256 << 10;

bool has_expiry(const Rule& rule) { return rule.enabled && (rule.expiration_days || rule.expiration_date_ms); }

bool overlaps(const Rule& rule, std::string_view location) {
  const std::string prefix = rule.filter.prefix.value_or("");
  return location.starts_with(prefix) || prefix.starts_with(location);
}

std::string name_of(const Rule& rule) { return rule.id.empty() ? "A rule" : fmt::format("The rule \"{}\"", rule.id); }

std::string name_of(const metadata::Table& table) {
  return fmt::format("{}.{}", fmt::join(table.name.levels, "."), table.name.name);
}

/// There are no tables below feature level 2.
Task<> for_each_page(metadata::Client& client, BucketId bucket,
                     const std::function<Task<>(std::vector<metadata::Table>)>& visit) {
  for (metadata::ListAllTables query{.scope = bucket};;) {
    auto page = co_await client.read(query);
    if (page.code() == Errc::feature_level_required) co_return Unit{};
    if (!page) co_return page.error();
    if (page->rows.empty()) co_return Unit{};
    query.after_bucket = page->rows.back().bucket;
    query.after_id = page->rows.back().id;
    CO_TRY(co_await visit(std::move(page->rows)));
    if (!page->truncated) co_return Unit{};
  }
}

Task<> queue_page(metadata::Client& client, std::vector<metadata::Table> tables) {
  metadata::QueueTables command{.scope = metadata::group_scope(metadata::group_of(tables.front().bucket))};
  for (const metadata::Table& table : tables) command.tables.push_back(metadata::table_key(table.bucket, table.id));
  CO_TRY(co_await client.execute(std::move(command)));
  co_return Unit{};
}

/// One call of `examine`.
class Examination {
 public:
  Examination(objects::Store& store, const metadata::Bucket& bucket, const lifecycle::Rules& rules)
      : store_(store), bucket_(bucket), rules_(rules.rules), search_(store.metadata(), bucket.id) {}

  Task<lifecycle::TableFindings> run(bool automatic) {
    const std::function<Task<>(std::vector<metadata::Table>)> visit = std::bind_front(&Examination::note_tables, this);
    CO_TRY(co_await for_each_page(store_.metadata(), bucket_.id, visit));
    for (const Rule& rule : rules_) {
      if (!has_expiry(rule)) continue;
      CO_TRY_LET(const auto tables, co_await search_.find(rule.filter.prefix.value_or("")));
      for (const tiering::ForeignTable& table : tables) CO_TRY(co_await warn_unless_spared(rule, table));
    }
    if (covered_ > kListedTablesMax) {
      findings_.notes.push_back(fmt::format("The rules cover {} of the built-in catalog.",
                                            counted(covered_ - kListedTablesMax, "more table")));
    }
    if (warned_.size() > kListedTablesMax) {
      findings_.warnings.push_back(
          fmt::format("Expiry rules can break {}.", counted(warned_.size() - kListedTablesMax, "more table")));
    }
    if (search_.is_incomplete()) {
      findings_.warnings.emplace_back(
          "The expiry rules cover too many keys to search them all for tables. Make sure that they cover no Delta or "
          "Hudi table, and no Iceberg table of another catalog.");
    }
    if (!automatic && with_transition_ != 0) {
      findings_.warnings.push_back(
          fmt::format("Transition rules cover {} of the built-in catalog, but table-maintenance is manual on this "
                      "node. Unless another node has it on auto, their files move only with `firn table tier`.",
                      counted(with_transition_, "table")));
    }
    findings_.endangered = warned_.size();
    co_return std::move(findings_);
  }

 private:
  /// Null if no rule of that kind covers the location.
  const Rule* find_rule(bool (*is_of_kind)(const Rule&), std::string_view location) const {
    const auto found =
        std::ranges::find_if(rules_, [&](const Rule& rule) { return is_of_kind(rule) && overlaps(rule, location); });
    return found == rules_.end() ? nullptr : &*found;
  }

  Task<> note_tables(std::vector<metadata::Table> tables) {
    for (const metadata::Table& table : tables) {
      if (!table.pointer.location) continue;
      const std::string& location = *table.pointer.location;
      const Rule* expiry = find_rule(has_expiry, location);
      const bool moves = find_rule(tiering::has_transition, location) != nullptr;
      if (moves) ++with_transition_;
      if ((expiry == nullptr && !moves) || ++covered_ > kListedTablesMax) continue;
      std::string note = fmt::format("The table {} is in the built-in catalog.", name_of(table));
      if (expiry != nullptr) note += " Files that its snapshots reach do not expire.";
      if (moves)
        note += " Its data files move to a tier only when no branch head reaches them, and their days count from then.";
      findings_.notes.push_back(std::move(note));
      if (expiry == nullptr) continue;
      CO_TRY_LET(const std::string_view format, co_await search_.other_format_in(location));
      const tiering::ForeignTable beside{location, format};
      if (!format.empty()) CO_TRY(co_await warn_unless_spared(*expiry, beside));
      CO_TRY_LET(const bool encrypted, co_await is_encrypted(table));
      if (encrypted) warn(*expiry, {location, "encrypted Iceberg"});
    }
    co_return Unit{};
  }

  /// The data files of such a table have no pins.
  Task<bool> is_encrypted(const metadata::Table& table) {
    const std::string key(key_in(bucket_.name, table.pointer.metadata_location).value_or(""));
    const ByteRange start{0, kPropertiesProbeBytes};
    const auto text = co_await read_object_part(store_, bucket_.id, key, start);
    // A table whose metadata is unreadable must not hide the warnings about the others.
    co_return text && text->find("\"encryption.key-id\"") != std::string::npos;
  }

  Task<> warn_unless_spared(const Rule& rule, const tiering::ForeignTable& table) {
    metadata::FindSparedFolders query{.bucket = bucket_.id};
    query.keys.push_back(table.location);
    CO_TRY_LET(const auto found, co_await metadata::find_spared_folders(store_.metadata(), std::move(query)));
    if (found.spares(0)) {
      findings_.spared.insert(table.location.substr(0, *found.folders.front().length));
    } else {
      warn(rule, table);
    }
    co_return Unit{};
  }

  void warn(const Rule& rule, const tiering::ForeignTable& table) {
    if (!warned_.insert(table.location).second || warned_.size() > kListedTablesMax) return;
    findings_.warnings.push_back(fmt::format(
        "{} can delete files that the {} table at s3://{}/{} still needs{}.", name_of(rule), table.format, bucket_.name,
        table.location, table.format == "Iceberg" ? ", because it is not in the built-in catalog" : ""));
  }

  objects::Store& store_;
  const metadata::Bucket& bucket_;
  const std::vector<Rule>& rules_;
  tiering::ForeignTableSearch search_;
  lifecycle::TableFindings findings_;
  std::set<std::string> warned_;  // Locations.
  std::size_t covered_ = 0, with_transition_ = 0;
};

class Advisor final : public lifecycle::TableAdvisor {
 public:
  Advisor(objects::Store& store, bool automatic) : store_(store), automatic_(automatic) {}

  Task<lifecycle::TableFindings> examine(const metadata::Bucket& bucket, const lifecycle::Rules& rules) override {
    Examination examination(store_, bucket, rules);
    co_return co_await examination.run(automatic_);
  }

  Task<> rules_changed(const metadata::Bucket& bucket) override {
    const std::function<Task<>(std::vector<metadata::Table>)> queue =
        std::bind_front(queue_page, std::ref(store_.metadata()));
    co_return co_await for_each_page(store_.metadata(), bucket.id, queue);
  }

 private:
  objects::Store& store_;
  bool automatic_;
};

}  // namespace

std::unique_ptr<lifecycle::TableAdvisor> make_table_advisor(objects::Store& store, bool automatic) {
  return std::make_unique<Advisor>(store, automatic);
}

}  // namespace firn::iceberg
