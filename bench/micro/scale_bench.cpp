// Measures the cost of one object and one shard record at scale: docs/internals/scale.md.
//   scale_bench metadata OBJECTS DIRECTORY    objects of one extent each, through the metadata tier of one node
//   scale_bench drive RECORDS DIRECTORY       records of one block each, on one drive
// prints one JSON object. DIRECTORY must not exist, and is kept for inspection.
#include <charconv>
#include <cstring>
#include <string_view>

#include "firn/base/wait_on.h"
#include "firn/volume/drive.h"
#include "parts.h"

namespace firn {
namespace {

// --- metadata ---

Task<std::uint64_t> list_all(metadata::Client& client, BucketId bucket) {
  metadata::ListQuery query{.bucket = bucket};
  std::uint64_t listed = 0;
  for (bool more = true; more;) {
    CO_TRY_LET(auto page, co_await client.list_objects(query));
    listed += page.entries.size();
    query.start_after = page.next;
    more = page.truncated;
  }
  co_return listed;
}

void measure_metadata(std::uint64_t objects, const std::filesystem::path& directory) {
  std::filesystem::create_directories(directory);
  Runtime runtime(1);
  runtime.start();
  metadata::Node::Options options{.drives = {{DriveIndex{0}, directory}}, .drive_count = 1};
  auto node = value_of(metadata::Node::open(runtime, options, {}), "open");
  metadata::Client& client = node->client();
  const auto bucket = run(runtime, client.create_bucket("bench", {}), "bucket");
  run(runtime, client.put_cluster_map(six_drives()), "map");
  const LeaseId lease = run(runtime, client.register_gateway({}), "lease");
  const Stopwatch writing;
  const double cpu_before = cpu_seconds();
  std::vector<std::future<void>> writers;
  for (std::uint64_t first = 0; first < kWriters; ++first) {
    writers.push_back(begin_on(runtime.io(0), put_some(client, bucket.id, lease, first, objects)));
  }
  for (auto& writer : writers) writer.get();
  const double put_seconds = writing.seconds();
  const double put_cpu = cpu_seconds() - cpu_before;
  const std::uint64_t resident = resident_bytes();
  node->stop();
  node.reset();
  const Stopwatch opening;
  node = value_of(metadata::Node::open(runtime, options, {}), "open again");
  const double open_seconds = opening.seconds();
  const Stopwatch listing;
  const std::uint64_t listed = run(runtime, list_all(node->client(), bucket.id), "list");
  const double list_seconds = listing.seconds();
  const auto state = directory / "meta";
  std::uint64_t state_bytes = 0;
  for (const auto& entry : std::filesystem::directory_iterator(state)) {
    if (entry.is_directory() && entry.path().filename() != "log") state_bytes += bytes_under(entry.path());
  }
  std::printf(
      "{\"objects\": %llu, \"key_bytes\": %zu, \"state_bytes\": %llu, \"state_bytes_per_object\": %.1f, "
      "\"puts_per_second\": %.0f, \"put_cpu_us\": %.1f, \"resident_bytes\": %llu, \"open_seconds\": %.2f, "
      "\"listed\": %llu, \"keys_listed_per_second\": %.0f}\n",
      static_cast<unsigned long long>(objects), key_of(0).size(), static_cast<unsigned long long>(state_bytes),
      static_cast<double>(state_bytes) / static_cast<double>(objects), static_cast<double>(objects) / put_seconds,
      put_cpu * 1e6 / static_cast<double>(objects), static_cast<unsigned long long>(resident), open_seconds,
      static_cast<unsigned long long>(listed), static_cast<double>(listed) / list_seconds);
  node->stop();
  node.reset();
  runtime.stop();
}

// --- a drive ---

boost::asio::awaitable<void> append_some(volume::Drive& drive, std::uint64_t first, std::uint64_t records) {
  Buffer memory(kPageBytes + volume::kBlockBytes);
  for (std::uint64_t number = first; number < records; number += kWriters) {
    std::memset(memory.data(), 0, memory.size());
    std::memcpy(memory.data() + kPageBytes, &number, sizeof number);
    volume::checksum_blocks(*reinterpret_cast<volume::RecordHeader*>(memory.data()), 0,
                            memory.view().subspan(kPageBytes));
    const auto done = co_await drive.append({.key = {.extent = {LeaseId{number / 100'000 + 1}, number % 100'000 + 1},
                                                     .stripe = 0,
                                                     .shard = static_cast<std::uint8_t>(number % 6)},
                                             .set = SetId{1},
                                             .set_epoch = SetEpoch{1},
                                             .shape = {4, 2},
                                             .extent_bytes = 4 * volume::kBlockBytes,
                                             .chunk_bytes = volume::kBlockBytes,
                                             .owner_bucket = BucketId{1},
                                             .record = memory.span()});
    if (!done) fail("append", done.error());
  }
}

void measure_drive(std::uint64_t records, const std::filesystem::path& directory) {
  Runtime runtime(1);
  runtime.start();
  auto disk = value_of(volume::make_disk(runtime), "disk");
  const std::uint64_t resident_before = resident_bytes();
  run(runtime, volume::Drive::format(*disk, directory, {.shape = {4, 2}, .drives = 6}), "format");
  auto drive = run(runtime, volume::Drive::open(runtime, *disk, directory, {}), "open");
  const Stopwatch writing;
  std::vector<std::future<void>> writers;
  for (std::uint64_t first = 0; first < kWriters; ++first) {
    writers.push_back(begin_on(runtime.io(0), append_some(*drive, first, records)));
  }
  for (auto& writer : writers) writer.get();
  run(runtime, drive->sync(), "sync");
  const double seconds = writing.seconds();
  run(runtime, drive->stop(), "stop");
  const Stopwatch opening;
  drive = run(runtime, volume::Drive::open(runtime, *disk, directory, {}), "open again");
  const double open_seconds = opening.seconds();
  const std::uint64_t index_bytes = bytes_under(directory / "index");
  std::printf(
      "{\"records\": %llu, \"index_bytes\": %llu, \"index_bytes_per_record\": %.1f, \"resident_bytes\": %llu, "
      "\"resident_bytes_before\": %llu, \"appends_per_second\": %.0f, \"open_seconds\": %.2f}\n",
      static_cast<unsigned long long>(records), static_cast<unsigned long long>(index_bytes),
      static_cast<double>(index_bytes) / static_cast<double>(records),
      static_cast<unsigned long long>(resident_bytes()), static_cast<unsigned long long>(resident_before),
      static_cast<double>(records) / seconds, open_seconds);
  run(runtime, drive->stop(), "stop");
  drive.reset();
  runtime.stop();
}

}  // namespace
}  // namespace firn

int main(int argc, char** argv) {
  std::uint64_t count = 0;
  const std::string_view what = argc == 4 ? argv[1] : "";
  if (argc == 4) std::from_chars(argv[2], argv[2] + std::strlen(argv[2]), count);
  if (count == 0 || (what != "metadata" && what != "drive") || std::filesystem::exists(argv[3])) {
    std::fprintf(stderr, "usage: scale_bench metadata|drive COUNT NEW-DIRECTORY\n");
    return 2;
  }
  what == "metadata" ? firn::measure_metadata(count, argv[3]) : firn::measure_drive(count, argv[3]);
  return 0;
}
