#include "firn/cluster/membership/hello.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/json_reader.h"
#include "firn/config/config.h"
#include "firn/hash/checksum.h"
#include "membership/json_fields.h"
#include "membership/json_table.h"

namespace firn::server {
namespace json_table {
namespace {

using enum Presence;

/// A number that is also used as a signed one.
struct NonNegative : Codec<std::uint64_t> {
  static bool read(const boost::json::value& value, std::uint64_t& number) {
    return Codec::read(value, number) && number <= INT64_MAX;
  }
};

/// Empty if there is none.
struct ShapeText {
  static boost::json::value write(const std::optional<erasure::Shape>& shape) {
    return Codec<std::string>::write(shape ? config::to_string(*shape) : "");
  }
  static bool read(const boost::json::value& value, std::optional<erasure::Shape>& shape) {
    std::string text;
    if (!Codec<std::string>::read(value, text)) return false;
    if (const auto parsed = config::parse_shape(text)) shape = *parsed;
    return text.empty() || shape.has_value();
  }
};

constexpr Field<Hello::Drive> kDriveFields[]{
    field<&Hello::Drive::index>("index", required),
    field<&Hello::Drive::uuid>("uuid", required),
    field<&Hello::Drive::well>("well", required),
    field<&Hello::Drive::capacity_bytes, NonNegative>("capacity_bytes", optional),
    field<&Hello::Drive::keeps_metadata>("keeps_metadata", optional),
    field<&Hello::Drive::for_metadata>("for_metadata", if_set),
};

constexpr Field<DriveCondition> kConditionFields[]{
    field<&DriveCondition::full>("full", if_set),
    field<&DriveCondition::stalled>("stalled", if_set),
    field<&DriveCondition::slow>("slow", if_set),
};

}  // namespace

template <>
struct Codec<Hello::Drive> {
  static boost::json::value write(const Hello::Drive& drive) {
    boost::json::object object;
    write_fields(kDriveFields, drive, object);
    write_fields(kConditionFields, drive.condition, object);
    return object;
  }
  static bool read(const boost::json::value& value, Hello::Drive& drive) {
    const boost::json::object* const object = value.if_object();
    return object != nullptr && !read_fields(kDriveFields, *object, drive) &&
           !read_fields(kConditionFields, *object, drive.condition);
  }
};

namespace {

bool has_own_level(const Hello& hello) { return hello.feature_level != hello.release; }
bool has_groups(const Hello& hello) { return hello.metadata_groups > 1; }
bool has_formatted(const Hello& hello) { return !hello.formatted.empty(); }

/// A new field must not be required, because earlier releases do not send it.
constexpr Field<Hello> kHeartbeatFields[]{
    field<&Hello::release>("release", required),
    field<&Hello::feature_level>("feature_level", optional).only_if(has_own_level),
    field<&Hello::node>("node", required),
    field<&Hello::list_hash>("list_hash", required),
    field<&Hello::cluster>("cluster", required),
    field<&Hello::begun>("begun", required),
    field<&Hello::drive_count>("drive_count", required),
    field<&Hello::drives_total>("drives_total", required),
    field<&Hello::shape, ShapeText>("shape", required),
    field<&Hello::yours>("yours", required),
    field<&Hello::drives>("drives", required),
    field<&Hello::metadata_groups>("metadata_groups", optional).only_if(has_groups),
    field<&Hello::first_open_lease>("first_open_lease", required),
    field<&Hello::other_open_leases>("other_open_leases", required).only_if(has_groups),
    field<&Hello::reads_since>("reads_since", optional),
    field<&Hello::writes_since>("writes_since", optional),
    field<&Hello::unreached>("unreached", optional),
    field<&Hello::host>("host", optional),
    field<&Hello::port>("port", optional),
    field<&Hello::zone>("zone", optional),
    field<&Hello::retired>("retired", optional),
    field<&Hello::moving_bytes_per_second>("moving_bytes_per_second", optional),
    field<&Hello::repairing_bytes_per_second>("repairing_bytes_per_second", if_set),
    field<&Hello::repairs_failing>("repairs_failing", if_set),
    field<&Hello::root_digest>("root_digest", optional),
    field<&Hello::history>("history", optional),
    field<&Hello::unix_ms, NonNegative>("unix_ms", optional),
    field<&Hello::version>("version", optional),
    field<&Hello::uptime_seconds, NonNegative>("uptime_seconds", optional),
    field<&Hello::key_id>("key_id", if_set),
    field<&Hello::founds>("founds", if_set),
    field<&Hello::formatted>("formatted", if_set),
    field<&Hello::formatted_for>("formatted_for", required).only_if(has_formatted),
    field<&Hello::recovered>("recovered", if_set),
    field<&Hello::conflicts>("conflicts", if_set),
    field<&Hello::unsettled>("unsettled", if_set),
    field<&Hello::stale>("stale", if_set),
    field<&Hello::closed_drives>("closed_drives", if_set),
    field<&Hello::busy>("busy", if_set),
    field<&Hello::wants_report>("wants_report", if_set),
    field<&Hello::question>("question", if_set),
    field<&Hello::answer>("answer", if_set),
};

/// A NodeState on the wire.
struct StateFlags {
  bool serving = false, leaving = false, closing = false, waiting = false;
};

constexpr Field<StateFlags> kStateFields[]{
    field<&StateFlags::serving>("serving", required),
    field<&StateFlags::leaving>("leaving", optional),
    field<&StateFlags::closing>("closing", optional),
    field<&StateFlags::waiting>("waiting", if_set),
};

StateFlags flags_of(NodeState state) {
  return {.serving = serves_clients(state),
          .leaving = state == NodeState::leaving || state == NodeState::exiting,
          .closing = is_stopping(state),
          .waiting = state == NodeState::awaiting_turn};
}

StopPhase phase_of(const StateFlags& flags) {
  if (flags.leaving) return StopPhase::leaving;
  if (flags.closing) return StopPhase::closing;
  return flags.waiting ? StopPhase::awaiting_turn : StopPhase::none;
}

}  // namespace
}  // namespace json_table

namespace {

namespace json = boost::json;

Error malformed(std::string_view field) { return error(Errc::corrupt, "invalid heartbeat: " + std::string(field)); }

void read_report(JsonFields& fields, Hello& hello) {
  if (!fields.has("problems")) return;
  NodeReport& report = hello.report.emplace();
  read_objects(fields, "directories", UINT16_MAX, [&report](JsonFields& row) {
    const DriveIndex index{static_cast<std::uint16_t>(row.number("index", UINT16_MAX))};
    report.drives.push_back({index, row.text("path"), row.text("why")});
  });
  read_objects(fields, "problems", NodeReport::kProblemsMax, [&report](JsonFields& row) {
    report.problems.push_back({row.text("code"), row.text("severity"), row.text("subject"), row.text("message"),
                               row.text("remedy"), static_cast<std::int64_t>(row.number("since_ms", INT64_MAX)),
                               row.flag("local")});
  });
}

/// Paths and messages may hold any bytes, but the parser accepts only UTF-8.
std::string as_utf8(std::string text) {
  boost::system::error_code failure;
  json::parse(json::serialize(json::string_view(text)), failure);
  if (failure) std::ranges::replace_if(text, [](unsigned char byte) { return byte >= 0x80; }, '?');
  return text;
}

void encode_report(const Hello& hello, json::object& object) {
  if (!hello.report) return;
  json::array directories, problems;
  for (const NodeReport::Drive& drive : hello.report->drives) {
    directories.push_back(
        json::object{{"index", drive.index.value}, {"path", as_utf8(drive.path)}, {"why", as_utf8(drive.why)}});
  }
  for (const HealthProblem& problem : hello.report->problems) {
    if (problems.size() == NodeReport::kProblemsMax) break;
    problems.push_back(json::object{{"code", problem.code},
                                    {"severity", problem.severity},
                                    {"subject", as_utf8(problem.subject)},
                                    {"message", as_utf8(problem.message)},
                                    {"remedy", as_utf8(problem.remedy)},
                                    {"since_ms", std::max<std::int64_t>(problem.since_ms, 0)},
                                    {"local", problem.local}});
  }
  object["directories"] = std::move(directories);
  object["problems"] = std::move(problems);
}

}  // namespace

Hello as_request(Hello hello, bool wants_report) {
  hello.wants_report = wants_report;
  if (hello.begun) {
    hello.drives.clear();
    hello.reads_since.clear();
    hello.other_open_leases.clear();
  }
  return hello;
}

std::string encode(const Hello& hello) {
  json::object object;
  write_fields(json_table::kHeartbeatFields, hello, object);
  write_fields(json_table::kStateFields, json_table::flags_of(hello.state), object);
  encode_report(hello, object);
  return json::serialize(object);
}

Result<Hello> decode_hello(std::string_view text) {
  const auto value = parse_json(text);
  if (!value.is_object()) return malformed("not an object");
  JsonFields fields(value.as_object());
  Hello hello;
  hello.release = static_cast<std::uint32_t>(fields.number("release", UINT32_MAX));
  if (!fields.failure() && (hello.release > kClusterRelease + 1 || hello.release + 1 < kClusterRelease)) {
    return error(Errc::unsupported_version, "release " + std::to_string(hello.release) + " of the cluster protocol; " +
                                                "this node has " + std::to_string(kClusterRelease));
  }
  hello.feature_level = hello.release;
  json_table::StateFlags flags;
  if (const auto name = read_fields(json_table::kHeartbeatFields, value.as_object(), hello)) return malformed(*name);
  if (const auto name = read_fields(json_table::kStateFields, value.as_object(), flags)) return malformed(*name);
  hello.state = node_state(flags.serving, phase_of(flags));
  read_report(fields, hello);
  if (fields.failure()) return malformed(*fields.failure());
  return hello;
}

std::uint64_t list_hash(const std::vector<std::string>& nodes) {
  std::string joined;
  for (const auto& node : nodes) joined += node + "\n";
  return xxh3(ByteView(reinterpret_cast<const std::byte*>(joined.data()), joined.size()));
}

}  // namespace firn::server
