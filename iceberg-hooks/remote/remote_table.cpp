#include "remote_table.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "eligibility.h"
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg::remote {
namespace {

using metadata::TableName;

/// The levels and the name, joined by dots. A backslash escapes a dot within one of them.
std::string dotted(const TableName& table) {
  std::string joined;
  const auto append = [&joined](const std::string& part) {
    if (!joined.empty()) joined += '.';
    for (const char letter : part) {
      if (letter == '.' || letter == '\\') joined += '\\';
      joined += letter;
    }
  };
  for (const std::string& level : table.levels) append(level);
  append(table.name);
  return joined;
}

template <class T>
Task<T> fetch(Session& session, const TableName& table, std::string_view query, Result<T> (*parser)(std::string_view)) {
  CO_TRY_LET(const Routes routes, co_await session.routes());
  CO_TRY_LET(const auto response, co_await session.get(routes.table(table) + std::string(query), kMetadataBytesMax));
  if (reports_missing_table(response.status, response.body)) {
    co_return session.failure(Errc::no_such_table, "there is no table " + dotted(table));
  }
  co_return co_await session.parse(response, parser);
}

/// The first requirement or update whose member `key` is `value`.
const json::object* find_item(const json::array& list, std::string_view key, std::string_view value) {
  for (const json::value& item : list) {
    if (optional_text(item.as_object(), key) == value) return &item.get_object();
  }
  return nullptr;
}

enum class Verdict : std::uint8_t { applied, not_applied, unknown };

/// Whether the commit that added the snapshot `added` is part of `table`. It is not if the branch that the commit
/// asserted leads back to the asserted snapshot without passing `added`.
Verdict judge(const TableMetadata& table, std::int64_t added, const json::object* assertion) {
  std::map<std::int64_t, std::optional<std::int64_t>> parents;
  for (const SnapshotFiles& snapshot : table.snapshots()) parents[snapshot.id] = snapshot.parent_id;
  if (parents.contains(added)) return Verdict::applied;
  if (assertion == nullptr) return Verdict::unknown;
  const auto base = optional_number(*assertion, "snapshot-id");
  auto at = optional_number(child(child(table.json(), "refs"), text(*assertion, "ref")), "snapshot-id");
  while (at && at != base) {
    if (at == added) return Verdict::applied;
    auto visited = parents.extract(*at);
    if (!visited) return Verdict::unknown;
    at = visited.mapped();
  }
  return at ? Verdict::not_applied : Verdict::unknown;
}

class RestTable final : public TableAccess {
 public:
  RestTable(objects::Store& store, SessionSource sessions, const std::string& catalog, TableName table,
            const RemoteTable& opened)
      : store_(store),
        sessions_(std::move(sessions)),
        table_(std::move(table)),
        name_(catalog + '/' + dotted(table_)),
        uuid_(opened.version.metadata->uuid()),
        location_(opened.version.metadata->location()),
        bucket_(opened.bucket.id) {}

  const std::string& name() const override { return name_; }
  std::optional<metadata::TableId> id() const override { return std::nullopt; }

  Task<TableVersion> load() override {
    CO_TRY_LET(const auto session, co_await sessions_());
    CO_TRY_LET(TableVersion version, co_await fetch(*session, table_, "?snapshots=all", parse_table));
    if (version.metadata->uuid() != uuid_) {
      co_return session->failure(Errc::no_such_table, dotted(table_) + " is now another table");
    }
    CO_TRY_LET(const metadata::Bucket bucket, co_await find_home(store_, version));
    if (bucket.id != bucket_ || version.metadata->location() != location_) {
      co_return client_error(Errc::unprocessable, "The table's location changed during the job.");
    }
    co_return version;
  }

  Task<TableVersion> commit(const json::array& requirements, const json::array& updates) override {
    CO_TRY_LET(const auto session, co_await sessions_());
    CO_TRY_LET(const Routes routes, co_await session->routes());
    outbound::Request request{.method = "POST", .path = routes.table(table_), .response_bytes_max = kMetadataBytesMax};
    request.body = commit_body(requirements, updates);
    CO_TRY_LET(const auto response, co_await session->send(std::move(request)));
    auto version = co_await session->parse(response, parse_table);
    if (version) co_return version;
    Error failure = version.error();
    if (response.status == 409) co_return co_await resolve_conflict(requirements, updates, std::move(failure));
    if (reports_missing_table(response.status, response.body)) failure.code = Errc::no_such_table;
    // A gateway may pass on the 429 of a retry while its first attempt is still under way.
    if (response.status / 100 != 4 || response.status == 408 || response.status == 425 || response.status == 429)
      failure.code = Errc::ambiguous;
    co_return failure;
  }

 private:
  std::string commit_body(const json::array& requirements, const json::array& updates) const {
    json::array levels;
    for (const std::string& level : table_.levels) levels.emplace_back(level);
    return json::serialize(json::object{{"identifier", {{"namespace", std::move(levels)}, {"name", table_.name}}},
                                        {"requirements", requirements},
                                        {"updates", updates}});
  }

  /// A 409 can hide a success: a proxy that repeats a commit gets one for the repeat. The caller deletes its files
  /// after a conflict, so one is reported only if the table's history proves it. Nessie shows no history.
  Task<TableVersion> resolve_conflict(const json::array& requirements, const json::array& updates, Error failure) {
    failure.code = Errc::commit_conflict;
    const json::object* addition = find_item(updates, "action", "add-snapshot");
    if (addition == nullptr) co_return failure;
    auto version = co_await load();
    Verdict verdict = Verdict::unknown;
    if (version) {
      verdict = judge(*version->metadata, number(child(*addition, "snapshot"), "snapshot-id"),
                      find_item(requirements, "type", "assert-ref-snapshot-id"));
    }
    if (verdict == Verdict::applied) co_return version;
    if (verdict == Verdict::unknown) failure.code = Errc::ambiguous;
    co_return failure;
  }

  objects::Store& store_;
  const SessionSource sessions_;
  const TableName table_;
  const std::string name_, uuid_, location_;
  const BucketId bucket_;
};

}  // namespace

Task<std::string> poll_table(Session& session, const TableName& table) {
  return fetch(session, table, "?snapshots=refs", parse_metadata_location);
}

Task<RemoteTable> open_table(Runtime& runtime, objects::Store& store, SessionSource sessions, std::string catalog,
                             TableName table) {
  CO_TRY_LET(const auto session, co_await sessions());
  CO_TRY_LET(const Routes routes, co_await session->routes());
  if (!routes.takes_commits) co_return client_error(Errc::unprocessable, "The catalog is read-only.");
  RemoteTable opened;
  CO_TRY_LET(opened.version, co_await fetch(*session, table, "?snapshots=all", parse_table));
  CO_TRY_LET(opened.bucket, co_await find_home(store, opened.version));
  CO_TRY(co_await check_metadata_file(runtime, store, opened.bucket, opened.version));
  opened.access = std::make_unique<RestTable>(store, std::move(sessions), catalog, std::move(table), opened);
  co_return opened;
}

}  // namespace firn::iceberg::remote
