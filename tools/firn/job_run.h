#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <string>

#include "admin_client.h"
#include "command.h"
#include "firn/base/result.h"
#include "progress.h"

// The jobs that run on the node that was asked, and end if it stops: scrub, verify, fsck and backup.

namespace firn::cli {

inline constexpr Option kAttach{
    .name = "--attach", .help = "Start nothing. Wait for the run in progress, or show the result of the last one."};

struct JobRequest {
  std::string name;
  AdminClient::Parameters parameters = {};
  bool attach = false;
  std::string path = {};  ///< The path of the POST that starts the job. Empty: "jobs/NAME".
  std::string body = {};
};

/// Starts the job or attaches to it, and returns its result, however long that takes. `observe` receives each poll's
/// `progress`. It is empty if the server reports none. Behind a load balancer, `server` must be pinned.
Result<boost::json::object> run_job(const AdminClient& server, const JobRequest& job,
                                    const std::function<void(const boost::json::object&)>& observe);

/// The counts of a job's `progress`.
Activity activity_of(std::string title, const boost::json::object& progress);

/// The message for Ctrl-C during a job that has --attach.
std::string continues_on_server(const std::string& name);

}  // namespace firn::cli
