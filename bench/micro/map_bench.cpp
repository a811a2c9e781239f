// Measures the size of a large cluster map, and the cost of a change on the leader.
//   map_bench DRIVES…    clusters of these sizes, with 12 drives per node
// prints one JSON object for each. docs/internals/scale.md has the conclusions.
#include <algorithm>
#include <string>
#include <vector>

#include "command/command.h"
#include "firn/cluster/rebalance/growth.h"
#include "firn/placement/map_change.h"
#include "firn/placement/map_lookup.h"
#include "parts.h"
#include "rows/rows.h"

namespace firn {
namespace {

constexpr std::uint32_t kDrivesPerNode = 12;
constexpr std::uint64_t kDriveBytes = 20'000'000'000'000;

std::vector<metadata::DriveRecord> drives_of(std::uint16_t count) {
  std::vector<metadata::DriveRecord> drives;
  for (std::uint16_t i = 0; i < count; ++i) {
    Uuid uuid;
    uuid.bytes.fill(static_cast<std::uint8_t>(i % 255 + 1));
    drives.push_back({.index = DriveIndex{i},
                      .uuid = uuid,
                      .domain = server::domain_of(NodeId{i / kDrivesPerNode + 1}),
                      .capacity_bytes = server::noted_capacity(0, kDriveBytes)});
  }
  return drives;
}

/// CPU time of `work`, whose result is kept.
template <class Work>
auto timed(const char* name, const Work& work) {
  const double before = cpu_seconds();
  auto result = work();
  std::printf(", \"%s_ms\": %.2f", name, (cpu_seconds() - before) * 1e3);
  std::fflush(stdout);
  return result;
}

void print_sizes(const metadata::MapRecord& map, const std::string& row) {
  metadata::MapRecord drives_alone = map;
  drives_alone.sets.clear();
  const auto of_drives = static_cast<double>(metadata::encode(drives_alone).size());
  std::printf(", \"sets\": %zu, \"row_bytes\": %zu, \"bytes_per_drive\": %.1f, \"bytes_per_set\": %.1f",
              map.sets.size(), row.size(), of_drives / static_cast<double>(map.drives.size()),
              (static_cast<double>(row.size()) - of_drives) / static_cast<double>(map.sets.size()));
  const std::string command = metadata::encode_command({.operation = metadata::PutClusterMap{map}});
  std::printf(", \"command_share_of_largest\": %.3f",
              static_cast<double>(command.size()) / static_cast<double>(metadata::kCommandBytesMax));
}

void measure(std::uint16_t drives) {
  std::printf("{\"drives\": %u", drives);
  const auto map = timed("first_map", [&] { return server::first_map(Uuid{}, drives_of(drives), {4, 2}); });
  const std::string row = timed("encode", [&] { return metadata::encode(map); });
  print_sizes(map, row);
  timed("decode", [&] {
    metadata::MapRecord decoded;
    if (!metadata::decode(row, decoded) || decoded.sets.size() != map.sets.size()) {
      fail("decode", error(Errc::corrupt, "the map"));
    }
    return decoded;
  });
  timed("drive_out", [&] {
    server::MapChange change(map);
    change.put_out(DriveIndex{0});
    return change.finish();
  });
  timed("plan_nothing", [&] { return server::next_growth_step(map); });
  // Drain one node, whose shards move to all the others.
  server::MapChange leaving(map);
  for (std::uint16_t i = 0; i < kDrivesPerNode; ++i) leaving.set_leaving(DriveIndex{i}, true);
  const auto step = timed("plan_leaving_node", [&] { return server::next_growth_step(leaving.map()); });
  std::printf(", \"moves_begun\": %zu}\n", step.begin.size());
  std::fflush(stdout);
}

}  // namespace
}  // namespace firn

int main(int argc, char** argv) {
  constexpr int kDrivesMin = 48, kDrivesMax = 65'535;
  const auto count = [](const char* text) { return std::atoi(text); };
  if (argc < 2 || !std::all_of(
                      argv + 1, argv + argc,
                      [&](const char* text) { return count(text) >= kDrivesMin && count(text) <= kDrivesMax; })) {
    std::fprintf(stderr, "usage: map_bench DRIVES…    of %d to %d\n", kDrivesMin, kDrivesMax);
    return 2;
  }
  for (int i = 1; i < argc; ++i) firn::measure(static_cast<std::uint16_t>(count(argv[i])));
}
