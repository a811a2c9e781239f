#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>

#include "admin_client.h"
#include "progress.h"

// Follows the runs of the server's importers: imports, and restores and verifications of bucket backups.

namespace firn::cli {

struct ImportRun {
  const char* path;  ///< GET gives the status of the node's last run, and DELETE cancels it.
  const char* noun;
  const char* title;
  const char* cancel_command;
  Activity (*activity)(const boost::json::object& status);
  std::string (*log_line)(const boost::json::object& status);
};

/// Sends `body` to `path` on the node that has the run, if there is one, and waits for the report.
Result<boost::json::object> start_and_follow_run(const AdminClient& endpoint, const ImportRun& run,
                                                 const std::string& path, const boost::json::object& body);
Result<boost::json::object> show_or_cancel_run(const AdminClient& endpoint, const ImportRun& run, bool cancels);

/// The notes, the failures and the differences of a report, which has so many in all.
std::string format_findings(const boost::json::object& report, std::uint64_t failures, std::uint64_t differences);

}  // namespace firn::cli
