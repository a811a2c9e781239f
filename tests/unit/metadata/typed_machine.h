#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "firn/metadata/catalog.h"
#include "machine.h"
#include "typed/table.h"

namespace firn::metadata {

/// A state at feature level 2 with one bucket. Its consistency is checked after each test.
class TypedTest : public testing::Test {
 protected:
  void TearDown() override { EXPECT_EQ(machine.problem(), ""); }

  template <class Command>
  Result<typename Command::Response> execute(const Command& command) {
    return typed<typename Command::Response>(machine.apply_for<TypedResponse>(encode_typed(command)));
  }
  template <class Query>
  Result<typename Query::Response> read(const Query& query) {
    return typed<typename Query::Response>(run_typed(machine.state, query));
  }

  Machine machine;
  BucketId bucket = machine.make_bucket("lake");

 private:
  template <class Response>
  static Result<Response> typed(const Result<TypedResponse>& response) {
    if (!response) return response.error();
    return std::any_cast<Response>(response->value);
  }
};

/// The bucket is a warehouse with the namespace `db`.
class WarehouseTest : public TypedTest {
 protected:
  using Keys = std::vector<std::string>;

  WarehouseTest() { EXPECT_TRUE(execute(PutNamespace{.bucket = bucket, .levels = {"db"}})); }

  static TableId id(std::uint8_t number) { return gateway(number); }
  static TableName named(std::string name) { return {{"db"}, std::move(name)}; }
  static std::vector<PinnedFile> files(const Keys& keys) {
    std::vector<PinnedFile> all;
    for (const std::string& key : keys) all.push_back({.key = key});
    return all;
  }
  void write(const Keys& keys) {
    for (const std::string& key : keys) ASSERT_TRUE(machine.apply(put_inline(bucket, key, "rows")));
  }

  static TableChange creation(std::uint8_t number, const std::string& name, const Keys& pins = {}) {
    return {.action = TableChange::Action::create,
            .id = id(number),
            .name = named(name),
            .pointer = {.uuid = "uuid", .metadata_location = "first", .location = name + "/"},
            .pins = files(pins)};
  }
  /// Based on the table as it is now.
  TableChange update(std::uint8_t number, const Keys& pins = {}) {
    const Table now = table(number);
    return {.action = TableChange::Action::update,
            .id = now.id,
            .expected_version = now.version,
            .pointer = {.uuid = "uuid", .metadata_location = "next", .location = now.pointer.location},
            .pins = files(pins)};
  }
  Result<CatalogChange> commit(const TableChange& change) {
    return execute(CommitTables{.bucket = bucket, .changes = {change}});
  }
  Table table(std::uint8_t number) { return read(GetTableById{bucket, id(number)}).value(); }
  Keys pins(std::uint8_t number) { return read(ListPins{.bucket = bucket, .id = id(number)}).value().rows; }
  std::size_t pending() { return read(ListPendingTables{}).value().rows.size(); }
};

}  // namespace firn::metadata
