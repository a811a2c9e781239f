#include "health/causes.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace firn::server::health {
namespace {

/// When an entry of one code explains an entry of another.
enum class If : std::uint8_t {
  always,
  whole_store,  ///< The consequence has no subject.
  same_subject,
  own_node,     ///< The cause is about the node that lists it.
  its_node,     ///< The consequence is about a drive, and the cause about the drive's node.
  its_drive,    ///< The reverse.
  some_return,  ///< Circumstances::unreadable_objects_can_return.
  majority,     ///< Circumstances::reaches_majority.
};

struct Rule {
  Code consequence;
  Code cause;
  If condition = If::always;
};

/// The first rule that holds applies. No chain of rules may lead from an entry back to itself.
constexpr Rule kRules[]{
    {"metadata_no_leader", "node_stale", If::own_node},
    {"metadata_no_leader", "writes_rejected", If::own_node},
    {"metadata_no_leader", "node_unreachable", If::majority},
    {"node_unreachable", "node_stale", If::same_subject},
    {"writes_rejected", "node_stale", If::same_subject},
    {"writes_rejected", "drive_out", If::whole_store},
    {"drive_out", "node_stale", If::its_node},
    {"drive_out", "node_unreachable", If::its_node},
    {"drive_out", "writes_rejected", If::its_node},
    {"drive_out", "node_unreachable", If::whole_store},
    {"objects_unreadable", "drive_out", If::some_return},
    {"objects_degraded", "drive_out"},
    {"objects_degraded", "objects_unreadable"},
    {"objects_degraded", "drive_full"},
    {"objects_degraded", "repair_failing"},
    {"placement_at_risk", "drive_out"},
    {"metadata_degraded", "node_stale", If::whole_store},
    {"metadata_degraded", "node_unreachable", If::whole_store},
    {"metadata_degraded", "writes_rejected", If::same_subject},
    {"metadata_degraded", "drive_out", If::its_drive},
    {"metadata_misplaced", "drive_out", If::its_drive},
    {"reconciliation_pending", "drive_out"},
    {"repair_failing", "objects_unreadable"},
    {"repair_failing", "drive_full"},
    {"repair_failing", "node_unreachable"},
    {"repair_failing", "drive_out"},
    {"system_table_stalled", "metadata_no_leader"},
    {"system_table_stalled", "writes_rejected"},
    {"job_failing", "metadata_no_leader"},
    {"job_failing", "writes_rejected"},
    {"job_failing", "metadata_full"},
    {"check_failed", "metadata_no_leader"},
};

bool is_drive_of(const std::string& drive, const std::string& node, const Circumstances& circumstances) {
  const auto owner = circumstances.node_of_drive.find(drive);
  return owner != circumstances.node_of_drive.end() && owner->second == node;
}

bool holds(If condition, const Problem& consequence, const Problem& cause, const Circumstances& circumstances) {
  switch (condition) {
    case If::always:
      return true;
    case If::whole_store:
      return consequence.subject.empty();
    case If::same_subject:
      return consequence.subject == cause.subject;
    case If::own_node:
      return cause.subject == circumstances.own_node;
    case If::its_node:
      return !cause.subject.empty() && is_drive_of(consequence.subject, cause.subject, circumstances);
    case If::its_drive:
      return is_drive_of(cause.subject, consequence.subject, circumstances);
    case If::some_return:
      return circumstances.unreadable_objects_can_return;
    case If::majority:
      return circumstances.reaches_majority;
  }
  return false;
}

const Problem* find_cause(const Problem& problem, const std::vector<Problem>& all, const Circumstances& circumstances) {
  for (const Rule& rule : kRules) {
    if (rule.consequence.row().name != problem.code) continue;
    const auto cause = std::ranges::find_if(all, [&](const Problem& each) {
      return each.code == rule.cause.row().name && holds(rule.condition, problem, each, circumstances);
    });
    if (cause != all.end()) return &*cause;
  }
  return nullptr;
}

}  // namespace

boost::json::array explain(const std::vector<Problem>& problems, const Circumstances& circumstances) {
  boost::json::array rows, last_rows;
  for (const Problem& problem : problems) {
    const Problem* first_cause = &problem;
    while (const Problem* const cause = find_cause(*first_cause, problems, circumstances)) first_cause = cause;
    boost::json::object row = to_json(problem);
    const bool is_consequence = first_cause != &problem;
    if (is_consequence) {
      row["remedy"] = first_cause->remedy;
      row["caused_by"] = boost::json::object{{"code", first_cause->code}, {"subject", first_cause->subject}};
    }
    (is_consequence && problem.severity != kCritical ? last_rows : rows).push_back(std::move(row));
  }
  rows.insert(rows.end(), last_rows.begin(), last_rows.end());
  return rows;
}

}  // namespace firn::server::health
