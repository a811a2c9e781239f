#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/iceberg/caller.h"
#include "firn/iceberg/table_metadata.h"
#include "firn/iceberg/view_metadata.h"

namespace firn {
class Runtime;
namespace objects {
class Store;
}
}  // namespace firn

namespace firn::iceberg {

class Pins;
class ScanLog;
struct Sighting;

/// One version of a table's or a view's metadata. Exactly one of the two is set.
struct Document {
  std::optional<TableMetadata> table;
  std::optional<ViewMetadata> view;
  std::string text;  ///< Serialized.

  std::string_view uuid() const { return table ? table->uuid() : view->uuid(); }
  std::string_view location() const { return table ? table->location() : view->location(); }
  std::optional<std::string_view> property(std::string_view name) const {
    return table ? table->property(name) : view->property(name);
  }
  /// A boolean property, read as Java reads it.
  bool is_enabled(std::string_view name, bool by_default) const;
};

/// A table or view as one linearizable read or one commit left it.
struct Loaded {
  metadata::TableId id;
  metadata::Revision version = metadata::kAbsent;
  std::string metadata_location;             ///< Empty for a staged creation.
  std::shared_ptr<const Document> document;  ///< Shared with the cache.
};

/// A CreateTableRequest or CreateViewRequest. The JSON must outlive the call.
struct TableCreation {
  metadata::TableKind kind = metadata::TableKind::table;
  metadata::TableName name;
  const boost::json::object* request = nullptr;
  std::size_t request_bytes = 0;  ///< Decides whether the work leaves the io thread.
  bool staged = false;            ///< Only builds the metadata. A commit with `assert-create` stores it.
};

struct TableRegistration {
  metadata::TableKind kind = metadata::TableKind::table;
  metadata::TableName name;
  std::string metadata_location;
  bool overwrite = false;
  /// Unless set, each file is checked and pinned first, and the guard stays on whatever else the location holds.
  bool by_administrator = false;
};

/// Requirements and updates as the REST specification defines them. The JSON must outlive the call.
struct TableCommit {
  metadata::TableKind kind = metadata::TableKind::table;
  metadata::TableName name;
  const boost::json::array* requirements = nullptr;
  const boost::json::array* updates = nullptr;
  std::size_t request_bytes = 0;
  std::optional<metadata::TableId> id;  ///< If set, Errc::no_such_table unless the name belongs to this table.

  /// Whether it completes a staged creation.
  bool creates() const;
};

/// A random version 4 UUID, with hyphens.
std::string new_uuid();

/// Whether the key prefix of a table's location also holds a Delta or Hudi table.
Task<bool> holds_other_format(objects::Store& store, BucketId bucket, const std::string& prefix);

/// The tables and views of all warehouses, without HTTP. See docs/internals/decisions/0039.
///
/// Threads: callable from any io thread. Large documents are processed on the blocking pool.
/// Durability: a change that returns a value is durable. After Errc::ambiguous it may or may not have happened.
/// Memory: the cache, plus the old and new document of each commit under way.
/// Names must have passed `check_name`. The idempotency detail of a creation, registration or commit is the (first)
/// table's id.
class Catalog {
 public:
  /// The arguments must outlive the catalog. `cache_bytes` bounds the parsed documents that are kept.
  Catalog(Runtime& runtime, objects::Store& store, Pins& pins, std::size_t cache_bytes,
          const Clock& clock = system_clock_source());
  ~Catalog();

  /// Dates commits. Jobs that write tables use it too.
  const Clock& clock() const;

  /// The row alone. Errc::no_such_table or no_such_view.
  Task<metadata::Table> find(const Caller& caller, metadata::TableKind kind, const metadata::TableName& name);
  /// Errc::no_such_key if the metadata file is gone.
  Task<Loaded> load(const Caller& caller, metadata::TableKind kind, const metadata::TableName& name);
  Task<Loaded> load(const Caller& caller, metadata::TableId id);

  /// Errc::already_exists, no_such_namespace, location_conflict.
  Task<Loaded> create(const Caller& caller, const TableCreation& creation);
  /// Errc::access_denied unless the caller could complete a staged creation of this table at this location.
  /// Returns whether that rests on the caller's S3 rights.
  Task<bool> check_staged(const Caller& caller, const metadata::TableName& name, std::string uuid,
                          std::string location);
  /// The metadata file and the table's location must be in the warehouse.
  Task<Loaded> register_table(const Caller& caller, const TableRegistration& registration);
  /// Commits to all tables or to none, and returns them in order. Errc::commit_conflict means that nothing changed.
  /// A writer's stale append is rebased over Firn's compactions, and a result may include one that followed it.
  Task<std::vector<Loaded>> commit(const Caller& caller, const std::vector<TableCommit>& commits);

  Task<> rename(const Caller& caller, metadata::TableKind kind, const metadata::TableName& source,
                const metadata::TableName& target);
  /// With `purge` the table's files are removed in the background, unless its property gc.enabled is false or its
  /// location also holds a Delta or Hudi table.
  Task<> drop(const Caller& caller, metadata::TableKind kind, const metadata::TableName& name, bool purge);

  ScanLog& scans();
  /// Notes a client's request, so that compaction spares the statement that it may belong to. `commit` notes its own.
  boost::asio::awaitable<void> observe(const Caller& caller, const Loaded& table, const Sighting& sighting);
  /// Sends the responses that wait for another writer. Any thread.
  void begin_stop();

  /// Called before each attempt to drop a table, with the version that is dropped.
  using DropHandler = std::function<Task<>(const metadata::Table& row, bool purges)>;
  /// Before the first drop.
  void set_drop_handler(DropHandler handler);

  /// Called when a writer's commit would take a table's metadata past kMetadataBytesMax. Returns whether the table has
  /// changed since, so that the commit is worth repeating.
  using LimitHandler = std::function<Task<bool>(BucketId warehouse, metadata::TableId id)>;
  /// Before the first commit.
  void set_limit_handler(LimitHandler handler);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::iceberg
