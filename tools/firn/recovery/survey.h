#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "admin_client.h"
#include "firn/base/result.h"

namespace firn::cli {

/// One node as `firn recover` finds it.
struct SurveyedNode {
  struct Group {
    std::uint64_t last_entry = 0;
    std::vector<std::uint64_t> voters;
  };

  std::uint64_t number = 0;  ///< 0 for a standalone server.
  std::string address = {};  ///< Empty for the node that was asked.
  std::string why_silent = {};
  std::string cluster = {};
  bool is_ready = false;
  bool has_leader = false;
  bool is_opening = false;  ///< It has metadata, and has not read it yet.
  bool has_failed = false;
  std::uint64_t history = 0;  ///< Changes with each recovery.
  std::vector<Group> groups = {};
  /// Its recovery mark, if it has one. The state is "pending", "failed" or "done".
  std::string plan = {}, state = {}, failure = {};
  bool has_recovered = false;
  bool can_undo = false;  ///< It has the metadata that its plan has replaced.

  bool responds() const { return why_silent.empty(); }
  /// Over all groups. 0 if it has no metadata.
  std::uint64_t log_entries() const;
  std::string name() const { return number == 0 ? "the server" : "node " + std::to_string(number); }
};

/// The queried node comes first.
using Survey = std::vector<SurveyedNode>;

/// Fails if `server` itself does not respond, or if the nodes have the metadata of different clusters.
/// The nodes of `earlier` are asked too, because restored metadata does not know those that joined after the backup.
Result<Survey> survey_nodes(const AdminClient& server, const Survey& earlier = {});
AdminClient client_of(const AdminClient& server, const SurveyedNode& node);

/// Returns the node's state as one human-readable line.
std::string describe(const SurveyedNode& node);

}  // namespace firn::cli
