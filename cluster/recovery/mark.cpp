#include "firn/cluster/recovery/mark.h"

#include <algorithm>
#include <array>

#include "firn/base/try.h"
#include "membership/checked_json.h"

namespace firn::server {
namespace {

constexpr std::array<std::string_view, 4> kRoleNames{"force", "restore", "rejoin", "undo"};

}  // namespace

std::string_view to_string(RecoveryMark::Role role) { return kRoleNames.at(static_cast<std::size_t>(role)); }

Result<RecoveryMark::Role> parse_role(std::string_view name) {
  const auto* const found = std::ranges::find(kRoleNames, name);
  if (found == kRoleNames.end())
    return client_error(Errc::invalid_argument, "The role is force, restore, rejoin or undo.");
  return static_cast<RecoveryMark::Role>(found - kRoleNames.begin());
}

bool is_plan_id(std::string_view text) {
  constexpr std::size_t kDigitsMax = 32;
  return !text.empty() && text.size() <= kDigitsMax && text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

std::string encode(const RecoveryMark& mark) {
  return encode_checked({{"plan", mark.plan},
                         {"role", static_cast<unsigned>(mark.role)},
                         {"phase", static_cast<unsigned>(mark.phase)},
                         {"accepted_ms", mark.accepted_ms},
                         {"backup", mark.backup},
                         {"failure", mark.failure},
                         {"is_undoable", mark.is_undoable},
                         {"earlier_plan", mark.earlier_plan}});
}

Result<RecoveryMark> decode_recovery_mark(std::string_view text) {
  TRY_LET(const boost::json::object object, decode_checked(text));
  JsonFields fields(object);
  constexpr auto kLastPhase = static_cast<std::uint64_t>(RecoveryMark::Phase::done);
  RecoveryMark mark{.plan = fields.text("plan"),
                    .role = static_cast<RecoveryMark::Role>(fields.number("role", kRoleNames.size() - 1)),
                    .phase = static_cast<RecoveryMark::Phase>(fields.number("phase", kLastPhase)),
                    .accepted_ms = static_cast<UnixMs>(fields.number("accepted_ms", INT64_MAX)),
                    .backup = fields.text("backup"),
                    .failure = fields.text("failure")};
  if (fields.has("is_undoable")) mark.is_undoable = fields.flag("is_undoable");
  if (fields.has("earlier_plan")) mark.earlier_plan = fields.text("earlier_plan");
  if (!is_plan_id(mark.plan)) fields.fail("plan");
  const bool names_plan = mark.role == RecoveryMark::Role::undo || !mark.earlier_plan.empty();
  if (names_plan && !is_plan_id(mark.earlier_plan)) fields.fail("earlier_plan");
  TRY(check_fields(fields));
  return mark;
}

}  // namespace firn::server
