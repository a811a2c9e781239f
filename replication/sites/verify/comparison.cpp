#include "verify/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

namespace firn::replication {
namespace {

using metadata::Change;
using metadata::KeyedVersion;
using metadata::Object;

constexpr std::string_view kMissing = "missing at the replica", kExtra = "only at the replica";

/// Sorts like a scan: by key, and then newest first.
using Place = std::pair<std::string, std::uint64_t>;
using Rows = std::map<Place, Object>;

Place place_of(const std::string& key, const metadata::VersionId& version) { return {key, ~version.sequence}; }
Place place_of(const KeyedVersion& row) { return place_of(row.key, row.object.version); }

/// Repeats the effect of a change on the versions of its key.
void roll_forward(Rows& rows, const Change& change) {
  const auto first = rows.lower_bound({change.key, 0}), last = rows.upper_bound({change.key, UINT64_MAX});
  const auto same = std::find_if(first, last, [&](const auto& row) { return row.second.version == change.version; });
  if (change.kind == Change::Kind::version_removed) {
    if (same == last) return;
    const bool was_latest = same->second.noncurrent_since_ms == 0;
    const auto older = rows.erase(same);
    if (was_latest && older != last) older->second.noncurrent_since_ms = 0;
  } else if (!change.record) {
    return;
  } else if (change.kind <= Change::Kind::marker_added) {
    if (first != last && first->second.noncurrent_since_ms == 0) {
      first->second.noncurrent_since_ms = std::max<UnixMs>(change.time_ms, 1);
    }
    if (same != last) rows.erase(same);
    rows[place_of(change.key, change.version)] = *change.record;
  } else if (same != last) {
    metadata::Attributes& attributes = same->second.attributes;
    attributes.tags = change.record->attributes.tags;
    attributes.retention = change.record->attributes.retention;
    attributes.legal_hold = change.record->attributes.legal_hold;
  }
}

std::string differing_fields(const Object& writer, const Object& replica) {
  const metadata::Attributes &a = writer.attributes, &b = replica.attributes;
  const auto headers = [](const metadata::Attributes& each) {
    return std::tie(each.content_type, each.content_encoding, each.content_disposition, each.content_language,
                    each.cache_control, each.expires, each.website_redirect);
  };
  const auto same_part = [](const metadata::PartInfo& x, const metadata::PartInfo& y) {
    return x.number == y.number && x.size_bytes == y.size_bytes && x.checksum == y.checksum;
  };
  const std::pair<std::string_view, bool> fields[]{
      {"version id", writer.version == replica.version},
      {"delete marker", writer.delete_marker == replica.delete_marker},
      {"size", writer.size_bytes == replica.size_bytes},
      {"ETag", writer.etag == replica.etag},
      {"modification time", writer.modified_ms == replica.modified_ms},
      {"noncurrent time", writer.noncurrent_since_ms == replica.noncurrent_since_ms},
      {"checksum", writer.checksum == replica.checksum},
      {"parts", std::ranges::equal(writer.parts, replica.parts, same_part)},
      {"headers", headers(a) == headers(b)},
      {"storage class", a.storage_class == b.storage_class},
      {"user metadata", a.user_metadata == b.user_metadata},
      {"tags", a.tags == b.tags},
      {"retention", a.retention == b.retention},
      {"legal hold", a.legal_hold == b.legal_hold},
      {"owner", a.owner == b.owner},
      {"ACL", a.acl == b.acl},
      {"encryption", a.encryption == b.encryption && writer.cipher == replica.cipher},
  };
  std::string names;
  for (const auto& [name, equal] : fields) {
    if (!equal) names += fmt::format("{}{}", names.empty() ? "differs in " : ", ", name);
  }
  return names;
}

Rows rows_of(const VerifiedPage& page) {
  Rows rows;
  for (const KeyedVersion& row : page.versions) rows.emplace_hint(rows.end(), place_of(row), row.object);
  return rows;
}

/// If a version on the previous page was removed, the log does not say whether the first one here became current.
void adopt_currency(const ComparedPages& pages, const Rows& writer, Rows& replica) {
  if (!pages.start.after) return;
  const std::string& key = pages.start.after->key;
  const auto removes = [&key](const Change& change) {
    return change.key == key && change.kind == Change::Kind::version_removed;
  };
  if (std::ranges::none_of(pages.writer.changes, removes)) return;
  for (auto row = replica.begin(); row != replica.end() && row->first.first == key; ++row) {
    const auto found = writer.find(row->first);
    if (found != writer.end()) row->second.noncurrent_since_ms = found->second.noncurrent_since_ms;
  }
}

}  // namespace

ComparedSettings compare_settings(const ComparedPages& pages) {
  ComparedSettings compared;
  // The writer's row and the replica's, by cursor.
  std::map<std::string, std::pair<const Change*, const Change*>> rows;
  const auto cursor_of = [](const Change& row) { return metadata::settings_cursor(row).value_or(""); };
  for (const Change& row : pages.writer.settings) rows[cursor_of(row)].first = &row;
  for (const Change& row : pages.replica.settings) rows[cursor_of(row)].second = &row;
  for (const Change& change : pages.writer.changes) {
    rows[cursor_of(change)].second = metadata::removes_setting(change) ? nullptr : &change;
  }
  for (const VerifiedPage* page : {&pages.writer, &pages.replica}) {
    if (!page->truncated) continue;
    const std::string end = cursor_of(page->settings.back());
    compared.end = std::min(end, compared.end.value_or(end));
  }
  for (const auto& [cursor, pair] : rows) {
    const auto [writer, replica] = pair;
    if (cursor <= pages.start.settings_after || (compared.end && cursor > *compared.end) || (!writer && !replica)) {
      continue;
    }
    ++compared.rows;
    if (writer && replica && writer->value == replica->value) continue;
    const Change& row = writer ? *writer : *replica;
    compared.differences.push_back({.kind = Difference::Kind::setting,
                                    .key = row.key.empty() ? row.entry_kind : row.entry_kind + "/" + row.key,
                                    .problem = std::string(!writer    ? kExtra
                                                           : !replica ? kMissing
                                                                      : "differs in value")});
  }
  return compared;
}

ComparedVersions compare_versions(const ComparedPages& pages) {
  ComparedVersions compared;
  const KeyedVersion* last = nullptr;
  for (const VerifiedPage* page : {&pages.writer, &pages.replica}) {
    if (page->truncated && (!last || place_of(page->versions.back()) < place_of(*last))) last = &page->versions.back();
  }
  if (last) compared.end = metadata::point_after(*last);

  Rows writer = rows_of(pages.writer), replica = rows_of(pages.replica);
  for (const Change& change : pages.writer.changes) roll_forward(replica, change);
  const auto is_left_out = [&](const auto& row) {
    const std::string& key = row.first.first;
    const metadata::VersionId& version = row.second.version;
    const auto is_it = [&](const metadata::Hole& hole) { return hole.key == key && hole.version == version; };
    return !metadata::is_unscanned(key, version.sequence, pages.start.after) ||
           (compared.end && metadata::is_unscanned(key, version.sequence, compared.end)) ||
           std::ranges::any_of(pages.writer.holes, is_it) || std::ranges::any_of(pages.replica.holes, is_it);
  };
  std::erase_if(writer, is_left_out);
  std::erase_if(replica, is_left_out);
  adopt_currency(pages, writer, replica);

  for (auto& [place, record] : writer) {
    const auto copy = replica.extract(place);
    std::string problem = copy ? differing_fields(record, copy.mapped()) : std::string(kMissing);
    compared.rows.push_back({{place.first, std::move(record)}, std::move(problem)});
  }
  if (replica.empty()) return compared;
  for (auto& [place, record] : replica)
    compared.rows.push_back({{place.first, std::move(record)}, std::string(kExtra)});
  std::ranges::sort(compared.rows, {}, [](const ComparedVersion& row) { return place_of(row.version); });
  return compared;
}

}  // namespace firn::replication
