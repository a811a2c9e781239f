#pragma once

#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/iceberg/worker_options.h"

namespace firn {
class Runtime;
namespace gateway {
class AuditSink;
}
namespace jobs {
class Brake;
class Runner;
}  // namespace jobs
namespace objects {
class Store;
}
}  // namespace firn

namespace firn::iceberg {

class Catalog;
class TableCommands;

struct SystemTableName {
  std::string warehouse, name_space, table;

  /// Reads WAREHOUSE/NAMESPACE.TABLE. Errc::invalid_argument.
  static Result<SystemTableName> parse(std::string_view text);
  std::string text() const { return warehouse + '/' + name_space + '.' + table; }
};

struct SystemTableOptions {
  NodeId node;  ///< Zero on a standalone server.
  std::optional<SystemTableName> audit_table;
  std::chrono::seconds audit_retention{0};  ///< Zero: rows stay.
  std::chrono::milliseconds commit_interval{20'000};
  /// The length of a day. Journal retention counts in these days, and the health list shows a gap for one.
  std::chrono::milliseconds day = std::chrono::hours(24);
  WorkerOptions worker;
  std::vector<std::filesystem::path> drives = {};  ///< For audit records that a stop cannot commit.
};

/// Writes the audit table and the buckets' journal tables. See docs/internals/decisions/0080.
///
/// Threads: io thread 0, except for the audit sink. Must outlive the gateway's requests and the job runner's last step.
/// Durability: a journal gets each change exactly once. Audit records are in memory until they are committed, and a
/// crash counts them as lost.
/// Memory: 32 MiB of audit records, a copy of a part of them, about 8 MiB of their files that wait for a commit, and
/// 8 MiB of rows for each metadata group's journals.
class SystemTables {
 public:
  struct Parts {
    objects::Store& store;
    Catalog& catalog;
    TableCommands& commands;
    const jobs::Brake& brake;
    jobs::Runner& runner;
  };
  struct Trouble {
    std::string table, reason;
    bool has_gap = false;  ///< Rows are missing for good. Otherwise they are late.
  };

  SystemTables(Runtime& runtime, SystemTableOptions options);
  ~SystemTables();

  /// Null without an audit table. It may be used before `start`.
  gateway::AuditSink* audit_sink();
  /// Adds the background jobs.
  void start(const Parts& parts);
  /// Commits the last audit records. Call it after the gateway has stopped.
  boost::asio::awaitable<void> stop();
  Task<std::vector<Trouble>> list_troubles();
  /// Waits until the table has the records that a node has now, or for a little longer than a commit's interval. From
  /// any io thread.
  Task<> await_audit_records(NodeId node);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::iceberg
