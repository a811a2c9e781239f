#pragma once

#include <boost/json/array.hpp>
#include <map>
#include <string>
#include <vector>

#include "health/findings.h"

namespace firn::server::health {

/// The facts that `explain` needs in addition to the entries. Nodes and drives are named as in subjects.
struct Circumstances {
  std::string own_node = {};
  std::map<std::string, std::string> node_of_drive = {};
  bool unreadable_objects_can_return = false;  ///< Some are only waiting for drives that are out.
  bool reaches_majority = false;               ///< This node reaches a majority of every group's voters.
};

/// The `problems` field of the status, from entries in the list's order.
///
/// An entry that follows from another gets the field `caused_by` and the remedy of the first cause in that chain.
/// Such warnings move to the end. Critical entries stay first, because they say what users notice.
boost::json::array explain(const std::vector<Problem>& problems, const Circumstances& circumstances);

}  // namespace firn::server::health
