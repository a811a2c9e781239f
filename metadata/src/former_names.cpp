#include "firn/metadata/former_names.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/try.h"

namespace firn::metadata {
namespace {

/// The id's bytes follow.
constexpr std::string_view kFormerHolderVersion = "1 ";

std::string former_name_key(const TableName& name, std::string_view uuid) {
  const std::string text = fmt::format("{}\n{}\n{}", fmt::join(name.levels, "\x1f"), name.name, uuid);
  return std::string(kFormerNameKeyPrefix) + to_hex(sha256(as_bytes(text)));
}

std::string former_location_key(std::string_view location) {
  return fmt::format("{}location\n{}", kFormerNameKeyPrefix, to_hex(sha256(as_bytes(location))));
}

}  // namespace

Task<> remember_location(Client& client, BucketId bucket, std::string location) {
  CommitTables record{.bucket = bucket};
  record.idempotency = {former_location_key(location), "1"};
  CO_TRY(co_await client.execute(std::move(record)));
  co_return Unit{};
}

Task<bool> was_table_location(Client& client, BucketId bucket, std::string location) {
  const GetOutcome query{bucket, former_location_key(location)};
  CO_TRY_LET(const auto outcome, co_await client.read(query));
  co_return outcome.has_value();
}

Task<> remember_name(Client& client, BucketId bucket, TableName name) {
  const GetTable query{.bucket = bucket, .name = std::move(name)};
  const auto row = co_await client.read(query);
  if (row.code() == Errc::no_such_table || row.code() == Errc::no_such_namespace) co_return Unit{};
  if (!row) co_return row.error();
  CommitTables record{.bucket = bucket};
  record.idempotency.key = former_name_key(query.name, row->pointer.uuid);
  record.idempotency.outcome.assign(kFormerHolderVersion).append(row->id.bytes.begin(), row->id.bytes.end());
  CO_TRY(co_await client.execute(std::move(record)));
  co_return Unit{};
}

Task<std::optional<TableId>> find_former_holder(Client& client, BucketId bucket, TableName name, std::string uuid) {
  const GetOutcome query{bucket, former_name_key(name, uuid)};
  CO_TRY_LET(const auto outcome, co_await client.read(query));
  if (!outcome) co_return std::optional<TableId>();
  TableId id;
  if (!outcome->starts_with(kFormerHolderVersion) || outcome->size() != kFormerHolderVersion.size() + id.bytes.size()) {
    co_return Errc::corrupt;
  }
  std::ranges::copy(outcome->substr(kFormerHolderVersion.size()), id.bytes.begin());
  co_return std::optional(id);
}

}  // namespace firn::metadata
