// The CPU time of LIST in a bucket before and after it gets many noncurrent versions, without HTTP.
//   versions_bench DIRECTORY OBJECTS NONCURRENT
// prints one JSON object for each state. DIRECTORY must not exist, and is removed at the end.
#include <algorithm>
#include <future>
#include <thread>

#include "firn/metadata/versions.h"
#include "parts.h"

namespace firn {
namespace {

constexpr std::string_view kTable = "warehouse/sales/orders/data/";
/// The fastest of these rounds counts, because other processes only add time.
constexpr int kRounds = 15;

/// Write number `n` goes to key `n % objects`.
struct Writes {
  std::uint64_t first = 0, end = 0, objects = 0;
};

boost::asio::awaitable<void> put_versions(metadata::Client& client, BucketId bucket, LeaseId lease, Writes writes) {
  for (std::uint64_t number = writes.first; number < writes.end; number += kWriters) {
    const std::uint64_t bytes = 64 << 20;
    const ExtentId extent{lease, number + 1};
    metadata::PutObject put{.bucket = bucket, .key = key_of(number % writes.objects), .size_bytes = bytes};
    put.etag = to_hex(md5(as_bytes(std::to_string(number))));
    put.checksum = {.algorithm = metadata::ChecksumAlgorithm::crc64nvme, .value = "12345678"};
    put.body.extents.push_back({.extent = extent, .set = SetId{1}, .epoch = SetEpoch{1}, .extent_bytes = bytes});
    put.body.slices.push_back({.extent = extent, .set = SetId{1}, .extent_bytes = bytes, .offset = 0, .length = bytes});
    const auto done = co_await client.put_object(std::move(put));
    if (!done) fail("put", done.error());
  }
}

class Store {
 public:
  Store(const std::filesystem::path& directory, std::uint64_t objects) : objects_(objects) {
    std::filesystem::create_directories(directory);
    runtime_.start();
    options_.drives = {{DriveIndex{0}, directory}};
    options_.drive_count = 1;
    options_.block_cache_bytes = 256 << 20;  // As in firnd.
    node_ = value_of(metadata::Node::open(runtime_, options_, {}), "open");
    run(runtime_, node_->raise_level(), "level");
    bucket_ = run(runtime_, client().create_bucket("bench", {}), "bucket").id;
    run(runtime_, client().put_cluster_map(six_drives()), "map");
    lease_ = run(runtime_, client().register_gateway({}), "lease");
    run(runtime_, client().execute(metadata::ConfigureVersioning{bucket_, metadata::Versioning::State::enabled}), "on");
  }
  ~Store() {
    node_->stop();
    node_.reset();
    runtime_.stop();
  }

  void write(std::uint64_t count) {
    std::vector<std::future<void>> writers;
    for (std::uint64_t first = written_; first < written_ + kWriters; ++first) {
      const Writes writes{.first = first, .end = written_ + count, .objects = objects_};
      writers.push_back(begin_on(runtime_.io(0), put_versions(client(), bucket_, lease_, writes)));
    }
    for (auto& writer : writers) writer.get();
    written_ += count;
  }

  /// Flushes the memtables, so that each state is read from tables.
  void restart() {
    node_->stop();
    node_.reset();
    node_ = value_of(metadata::Node::open(runtime_, options_, {}), "open");
  }

  void report(const char* state) {
    await_compaction();
    const double flat = cpu_us([this] { list_all({}); }), folders = cpu_us([this] { list_all("/"); });
    const auto noncurrent = run(runtime_, client().usage(bucket_), "usage").noncurrent_versions;
    std::printf(R"({"state": "%s", "noncurrent": %llu, "list_us_per_key": %.3f, "list_delimiter_us": %.1f})", state,
                static_cast<unsigned long long>(noncurrent), flat / static_cast<double>(objects_), folders);
    std::puts("");
  }

 private:
  metadata::Client& client() { return node_->client(); }

  static void await_compaction() {
    for (double before = -1, now = cpu_seconds(); now - before > 0.005; now = cpu_seconds()) {
      before = now;
      std::this_thread::sleep_for(std::chrono::milliseconds(500));
    }
  }

  template <class Work>
  static double cpu_us(Work work) {
    double least = 1e9;
    for (int round = 0; round < kRounds; ++round) {
      const double before = cpu_seconds();
      work();
      least = std::min(least, cpu_seconds() - before);
    }
    return least * 1e6;
  }

  void list_all(const std::string& delimiter) {
    metadata::ListQuery query{.bucket = bucket_, .prefix = std::string(kTable), .delimiter = delimiter};
    std::uint64_t listed = 0;
    for (bool more = true; more;) {
      const metadata::ListPage page = run(runtime_, client().list_objects(query), "list");
      listed += page.entries.size();
      query.start_after = page.next;
      more = page.truncated;
    }
    if (delimiter.empty() && listed != objects_) fail("list", error(Errc::internal, "wrong number of keys"));
  }

  Runtime runtime_{1};
  metadata::Node::Options options_;
  std::unique_ptr<metadata::Node> node_;
  BucketId bucket_;
  LeaseId lease_;
  std::uint64_t objects_, written_ = 0;
};

}  // namespace
}  // namespace firn

int main(int argc, char** argv) {
  const auto number = [argv](int i) { return static_cast<std::uint64_t>(std::strtod(argv[i], nullptr)); };
  if (argc != 4 || std::filesystem::exists(argv[1]) || number(2) == 0) {
    std::fprintf(stderr, "usage: versions_bench NEW-DIRECTORY OBJECTS NONCURRENT\n");
    return 2;
  }
  {
    firn::Store store(argv[1], number(2));
    for (const std::uint64_t writes : {number(2), number(3)}) {
      store.write(writes);
      store.report("written");
      store.restart();
      store.report("restarted");
    }
  }
  std::filesystem::remove_all(argv[1]);
}
