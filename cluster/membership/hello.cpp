#include "firn/cluster/membership/hello.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>
#include <utility>

#include "firn/base/json_reader.h"
#include "firn/config/config.h"
#include "firn/hash/checksum.h"
#include "membership/json_fields.h"

namespace firn::server {
namespace {

namespace json = boost::json;

// Only in clusters with several metadata groups.
constexpr const char* kGroups = "metadata_groups";
constexpr const char* kOtherLeases = "other_open_leases";

constexpr const char* kReads = "reads_since";
constexpr const char* kRepairing = "repairing_bytes_per_second";
constexpr const char* kRepairsFailing = "repairs_failing";
constexpr const char* kClosedDrives = "closed_drives";
// Each is left out when it is false.
constexpr std::pair<const char*, bool DriveCondition::*> kConditions[]{
    {"full", &DriveCondition::full}, {"stalled", &DriveCondition::stalled}, {"slow", &DriveCondition::slow}};

Error malformed(std::string_view field) { return error(Errc::corrupt, "invalid heartbeat: " + std::string(field)); }

void read_drives(JsonFields& fields, const char* name, std::vector<Hello::Drive>& drives) {
  for (const auto& each : fields.array(name)) {
    if (!each.is_object()) return fields.fail(name);
    JsonFields drive(each.as_object());
    const DriveIndex index{static_cast<std::uint16_t>(drive.number("index", UINT16_MAX))};
    drives.push_back({index, drive.uuid("uuid"), drive.flag("well")});
    constexpr const char* kCapacity = "capacity_bytes";
    if (drive.has(kCapacity)) drives.back().capacity_bytes = drive.number(kCapacity, INT64_MAX);
    constexpr const char* kKeeps = "keeps_metadata";
    if (drive.has(kKeeps)) drives.back().keeps_metadata = drive.flag(kKeeps);
    for (const auto& [flag, member] : kConditions) {
      if (drive.has(flag)) drives.back().condition.*member = drive.flag(flag);
    }
    if (drive.failure()) return fields.fail(name);
  }
}

template <class Id>
void read_ids(JsonFields& fields, const char* name, std::vector<Id>& ids) {
  for (const auto& each : fields.array(name)) {
    boost::system::error_code failure;
    const auto number = each.to_number<decltype(Id::value)>(failure);
    if (failure) return fields.fail(name);
    ids.push_back(Id{number});
  }
}

void read_reads_since(JsonFields& fields, Hello& hello) {
  if (!fields.has(kReads)) return;
  for (const auto& each : fields.array(kReads)) {
    boost::system::error_code failure;
    hello.reads_since.push_back(each.to_number<std::uint64_t>(failure));
    if (failure) return fields.fail(kReads);
  }
}

void read_shape(JsonFields& fields, Hello& hello) {
  const auto text = fields.text("shape");
  if (text.empty()) return;
  const auto shape = config::parse_shape(text);
  if (!shape) return fields.fail("shape");
  hello.shape = *shape;
}

/// Reads the fields that the first release does not send.
void read_later(JsonFields& fields, Hello& hello) {
  if (fields.has("closing")) hello.closing = fields.flag("closing");
  if (fields.has("writes_since")) hello.writes_since = fields.number("writes_since", UINT64_MAX);
  if (fields.has("unreached")) read_ids(fields, "unreached", hello.unreached);
  if (fields.has("leaving")) hello.leaving = fields.flag("leaving");
  if (fields.has("waiting")) hello.waiting = fields.flag("waiting");
  if (fields.has("unsettled")) hello.unsettled = fields.flag("unsettled");
  if (fields.has(kClosedDrives)) read_ids(fields, kClosedDrives, hello.closed_drives.emplace());
  if (fields.has("busy")) hello.busy = fields.flag("busy");
  if (fields.has("founds")) hello.founds = fields.flag("founds");
  if (fields.has("key_id")) hello.key_id = static_cast<std::uint32_t>(fields.number("key_id", UINT32_MAX));
  if (fields.has("host")) hello.host = fields.text("host");
  if (fields.has("port")) hello.port = static_cast<std::uint16_t>(fields.number("port", UINT16_MAX));
  if (fields.has("zone")) hello.zone = fields.text("zone");
  if (fields.has("retired")) hello.retired = fields.flag("retired");
  constexpr const char* kMoving = "moving_bytes_per_second";
  if (fields.has(kMoving)) hello.moving_bytes_per_second = fields.number(kMoving, UINT64_MAX);
  if (fields.has(kRepairing)) hello.repairing_bytes_per_second = fields.number(kRepairing, UINT64_MAX);
  if (fields.has(kRepairsFailing)) hello.repairs_failing = fields.number(kRepairsFailing, UINT64_MAX);
  constexpr const char* kRoot = "root_digest";
  if (fields.has(kRoot)) hello.root_digest = static_cast<std::uint16_t>(fields.number(kRoot, UINT16_MAX));
  if (fields.has("history")) hello.history = fields.number("history", UINT64_MAX);
  if (fields.has("unix_ms")) hello.unix_ms = fields.number("unix_ms", INT64_MAX);
  if (fields.has("version")) hello.version = fields.text("version");
  if (fields.has("uptime_seconds")) hello.uptime_seconds = fields.number("uptime_seconds", INT64_MAX);
  read_reads_since(fields, hello);
  if (!fields.has(kGroups)) return;
  hello.metadata_groups = static_cast<std::uint16_t>(fields.number(kGroups, UINT16_MAX));
  read_ids(fields, kOtherLeases, hello.other_open_leases);
}

void read_recovery(JsonFields& fields, Hello& hello) {
  if (fields.has("formatted")) {
    read_drives(fields, "formatted", hello.formatted);
    hello.formatted_for = fields.uuid("formatted_for");
  }
  if (fields.has("recovered")) hello.recovered = fields.flag("recovered");
  if (fields.has("conflicts")) read_ids(fields, "conflicts", hello.conflicts);
}

void read_report(JsonFields& fields, Hello& hello) {
  if (fields.has("wants_report")) hello.wants_report = fields.flag("wants_report");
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
  if (hello.wants_report) object["wants_report"] = true;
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

template <class Id>
json::array encode_ids(const std::vector<Id>& ids) {
  json::array numbers;
  for (const Id id : ids) numbers.emplace_back(id.value);
  return numbers;
}

json::array encode_drives(const std::vector<Hello::Drive>& list) {
  json::array drives;
  for (const auto& drive : list) {
    drives.push_back(json::object{{"index", drive.index.value},
                                  {"uuid", to_string(drive.uuid)},
                                  {"well", drive.well},
                                  {"capacity_bytes", drive.capacity_bytes},
                                  {"keeps_metadata", drive.keeps_metadata}});
    for (const auto& [flag, member] : kConditions) {
      if (drive.condition.*member) drives.back().as_object()[flag] = true;
    }
  }
  return drives;
}

void encode_recovery(const Hello& hello, json::object& object) {
  if (!hello.formatted.empty()) {
    object["formatted"] = encode_drives(hello.formatted);
    object["formatted_for"] = to_string(hello.formatted_for);
  }
  if (hello.recovered) object["recovered"] = true;
  if (!hello.conflicts.empty()) object["conflicts"] = encode_ids(hello.conflicts);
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
  json::array reads(hello.reads_since.begin(), hello.reads_since.end());
  json::object object{{"release", hello.release},
                      {"node", hello.node.value},
                      {"list_hash", hello.list_hash},
                      {"cluster", hello.cluster == Uuid{} ? "" : to_string(hello.cluster)},
                      {"begun", hello.begun},
                      {"drive_count", hello.drive_count},
                      {"drives_total", hello.drives_total},
                      {"shape", hello.shape ? config::to_string(*hello.shape) : ""},
                      {"yours", encode_ids(hello.yours)},
                      {"drives", encode_drives(hello.drives)},
                      {"first_open_lease", hello.first_open_lease.value},
                      {kReads, std::move(reads)},
                      {"serving", hello.serving},
                      {"leaving", hello.leaving},
                      {"closing", hello.closing},
                      {"writes_since", hello.writes_since},
                      {"unreached", encode_ids(hello.unreached)},
                      {"host", hello.host},
                      {"port", hello.port},
                      {"zone", hello.zone},
                      {"retired", hello.retired},
                      {"moving_bytes_per_second", hello.moving_bytes_per_second},
                      {"root_digest", hello.root_digest},
                      {"history", hello.history},
                      {"unix_ms", hello.unix_ms},
                      {"version", hello.version},
                      {"uptime_seconds", hello.uptime_seconds}};
  if (hello.feature_level != hello.release) object["feature_level"] = hello.feature_level;
  if (hello.repairing_bytes_per_second) object[kRepairing] = *hello.repairing_bytes_per_second;
  if (hello.busy) object["busy"] = true;
  if (hello.founds) object["founds"] = true;
  if (hello.key_id != 0) object["key_id"] = hello.key_id;
  if (hello.waiting) object["waiting"] = true;
  if (hello.unsettled) object["unsettled"] = true;
  if (hello.closed_drives) object[kClosedDrives] = encode_ids(*hello.closed_drives);
  if (hello.repairs_failing > 0) object[kRepairsFailing] = hello.repairs_failing;
  if (hello.metadata_groups > 1) {
    object[kGroups] = hello.metadata_groups;
    object[kOtherLeases] = encode_ids(hello.other_open_leases);
  }
  encode_recovery(hello, object);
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
  const bool has_level = value.as_object().contains("feature_level");
  hello.feature_level =
      has_level ? static_cast<std::uint32_t>(fields.number("feature_level", UINT32_MAX)) : hello.release;
  hello.node.value = static_cast<std::uint32_t>(fields.number("node", UINT32_MAX));
  hello.list_hash = fields.number("list_hash", UINT64_MAX);
  hello.cluster = fields.uuid("cluster");
  hello.begun = fields.flag("begun");
  hello.drive_count = static_cast<std::uint16_t>(fields.number("drive_count", UINT16_MAX));
  hello.drives_total = static_cast<std::uint16_t>(fields.number("drives_total", UINT16_MAX));
  read_shape(fields, hello);
  read_ids(fields, "yours", hello.yours);
  read_drives(fields, "drives", hello.drives);
  hello.first_open_lease.value = fields.number("first_open_lease", UINT64_MAX);
  hello.serving = fields.flag("serving");
  read_later(fields, hello);
  read_recovery(fields, hello);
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
