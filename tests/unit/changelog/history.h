#pragma once

#include <gtest/gtest.h>

#include <any>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "fake_metadata.h"
#include "firn/changelog/follower.h"
#include "machine.h"

namespace firn::metadata {

/// A client whose typed requests go to the real apply and queries of a Machine. Nothing else of it is used.
class MachineClient final : public test::FakeMetadata {
 public:
  explicit MachineClient(Machine& machine) : machine_(machine) {}

  /// Runs before each request, so that other clients can write in between. An error interrupts the request.
  std::function<Result<>(const std::any& request)> before;

  Task<TypedResponse> execute_typed(TypedRequest request) override;
  Task<TypedResponse> read_typed(TypedRequest query) override;

 private:
  Machine& machine_;
};

/// A bucket's versions: size and entity tag, or "marker", and the hash of the record, by key and version id.
using Contents = std::map<std::pair<std::string, std::uint64_t>, std::string>;

/// A state at feature level 2 with one bucket. Its consistency is checked after each test.
class History : public testing::Test {
 public:
  using Action = ConsumerChange::Action;
  using Kind = Change::Kind;

  History();
  void TearDown() override { EXPECT_EQ(machine.problem(), ""); }

  template <class Command>
  Result<typename Command::Response> execute(const Command& command) {
    return typed<typename Command::Response>(execute_any(command));
  }
  template <class Query>
  Result<typename Query::Response> read(const Query& query) {
    return typed<typename Query::Response>(read_any(query));
  }

  /// Replaces `bucket` with a new one.
  void new_bucket();
  void set_versioning(Versioning::State state);
  void put(const std::string& key, const std::string& body = "body");
  /// Returns the new extent.
  ExtentId put_large(const std::string& key, std::uint64_t bytes = 1 << 20);
  void remove(const std::string& key, std::optional<VersionId> version = {});
  /// One random command on one of `keys` keys. Returns whether it was accepted.
  bool change_at_random(int keys);

  void change_consumer(const ConsumerChange& change);
  Consumer add(const std::string& name, bool holds_bytes = false, bool scan = false);
  ConsumerStatus status(const std::string& name);
  Result<Consumer> advance(const std::string& name, Position cursor);
  void catch_up(const std::string& name);
  /// Trims until nothing is left to trim.
  ChangeLogStatus trim(std::uint64_t lose_below = 0);

  std::vector<Change> changes_after(std::uint64_t sequence);
  std::vector<KeyedVersion> versions();
  Contents contents();
  bool is_freed(const ExtentId& extent) const;
  /// The rows of all change logs in the state, of every kind.
  std::size_t log_rows() const;

  Machine machine;
  MachineClient client{machine};
  BucketId bucket;
  std::mt19937_64 random{1};

 private:
  template <class Response>
  static Result<Response> typed(const Result<TypedResponse>& response) {
    if (!response) return response.error();
    return std::any_cast<Response>(response->value);
  }
  Result<TypedResponse> execute_any(const std::any& command);
  Result<TypedResponse> read_any(const std::any& query) const;
  bool change_version_at_random(const std::string& key);
  bool upload(const std::string& key);

  LeaseId lease_;
  std::uint64_t counter_ = 0;
};

/// Rebuilds a bucket's contents from its history.
class Mirror final : public changelog::Sink {
 public:
  explicit Mirror(History& history) : history_(history) {}

  Task<> apply_changes(std::span<const Change> changes) override;
  Task<> apply_page(const ScanPage& page) override;
  void apply(const Change& change);

  Contents contents;
  bool strict = true;                ///< Fails the test if a change has no effect or names an unknown version.
  bool reads_bytes = false;          ///< Fails the test if the bytes of a version are gone.
  std::function<void()> while_busy;  ///< Runs before each call does its work.
  std::vector<Position> page_positions;

 private:
  void store(const std::string& key, const VersionId& version, std::string description);
  void check_bytes(const Object& record);

  History& history_;
  std::map<Contents::key_type, std::uint64_t> sequences_;
};

}  // namespace firn::metadata
