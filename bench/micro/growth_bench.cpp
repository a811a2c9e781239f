// Measures metadata as a bucket grows, and after many deletions: CPU time per operation at the metadata tier's
// interface, without HTTP.
//   growth_bench DIRECTORY 1e4 1e5 …    grows to each object count in turn, then deletes a quarter
// prints one JSON object per step. DIRECTORY must not exist, and is kept for inspection.
#include <ctime>
#include <functional>
#include <random>
#include <string_view>

#include "firn/base/wait_on.h"
#include "parts.h"

namespace firn {
namespace {

constexpr std::string_view kTable = "warehouse/sales/orders/data/";
constexpr std::string_view kRemoved = "warehouse/sales/orders/data/order_date=2026-1";  ///< Three months of twelve.
constexpr std::uint64_t kReads = 20'000;
constexpr std::uint64_t kPages = 50;
constexpr std::uint64_t kDeletedAtOnce = 1'000;

/// Whether `key_of` gives it one of these months.
bool is_removed(std::uint64_t number) { return number % 12 + 1 >= 10; }

/// The CPU time of all threads except RocksDB's, to measure reads during compaction.
double foreground_cpu_seconds() {
  double seconds = 0;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(thread.path() / "comm") >> name;
    if (name.starts_with("rocksdb:")) continue;
    // The clock of a thread by its number, as pthread_getcpuclockid makes it.
    const auto clock = static_cast<clockid_t>(~std::stoul(thread.path().filename()) << 3 | 6);
    timespec used{};
    if (clock_gettime(clock, &used) != 0) fail("clock", error(Errc::internal, "of a thread"));
    seconds += static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
  }
  return seconds;
}

/// Waits for background work to end, so that compaction is charged to the step that caused it.
void rest() {
  constexpr std::chrono::milliseconds kLook{500};
  for (double before = -1, now = cpu_seconds(); now - before > 0.005; now = cpu_seconds()) {
    before = now;
    std::this_thread::sleep_for(kLook);
  }
}

class Growth {
 public:
  explicit Growth(const std::filesystem::path& directory) {
    std::filesystem::create_directories(directory);
    runtime_.start();
    metadata::Node::Options options{.drives = {{DriveIndex{0}, directory}}, .drive_count = 1};
    options.block_cache_bytes = 256 << 20;  // The same as in firnd.
    node_ = value_of(metadata::Node::open(runtime_, options, {}), "open");
    bucket_ = run(runtime_, client().create_bucket("bench", {}), "bucket").id;
    run(runtime_, client().put_cluster_map(six_drives()), "map");
    lease_ = run(runtime_, client().register_gateway({}), "lease");
  }
  ~Growth() {
    node_->stop();
    node_.reset();
    runtime_.stop();
  }

  void grow_to(std::uint64_t objects) {
    const double before = cpu_seconds();
    std::vector<std::future<void>> writers;
    for (std::uint64_t first = objects_; first < objects_ + kWriters; ++first) {
      writers.push_back(begin_on(runtime_.io(0), put_some(client(), bucket_, lease_, first, objects)));
    }
    for (auto& writer : writers) writer.get();
    rest();
    std::printf("{\"objects\": %llu, \"put_us\": %.1f", static_cast<unsigned long long>(objects),
                (cpu_seconds() - before) * 1e6 / static_cast<double>(objects - objects_));
    objects_ = objects;
  }

  void measure() {
    find("find", [this](std::uint64_t random) { return key_of(random % objects_); });
    find("miss", [this](std::uint64_t random) { return key_of(random % objects_) + "-absent"; });
    list();
    std::printf(", \"resident_mb\": %.0f}\n", static_cast<double>(resident_bytes()) / 1e6);
    std::fflush(stdout);
  }

  /// Every second object of three months, then the others: an eighth of all each time.
  void remove_an_eighth(std::uint64_t half) {
    std::vector<metadata::DeleteObject> keys;
    std::uint64_t removed = 0;
    const double before = cpu_seconds();
    const auto remove = [&] {
      removed += keys.size();
      run(runtime_, client().delete_objects(bucket_, std::exchange(keys, {})), "delete");
    };
    for (std::uint64_t number = 0; number < objects_; ++number) {
      if (number / 12 % 2 != half || !is_removed(number)) continue;
      keys.push_back({.key = key_of(number), .conditions = {}});
      if (keys.size() == kDeletedAtOnce) remove();
    }
    if (!keys.empty()) remove();
    std::printf("{\"removed\": %llu, \"delete_us\": %.1f", static_cast<unsigned long long>(removed),
                (cpu_seconds() - before) * 1e6 / static_cast<double>(removed));
  }

  /// Pages that begin where every second object was removed.
  void list_among_removed(const char* name) {
    list_pages(name, [this] {
      std::uint64_t number = random_() % objects_;
      while (!is_removed(number)) number = random_() % objects_;
      return key_of(number);
    });
  }

  /// Tests for a directory the way engines do.
  void probe(const char* name) {
    measure(name, {.rounds = kReads / 10}, [this] {
      const auto page =
          run(runtime_, client().list_objects({.bucket = bucket_, .prefix = std::string(kRemoved), .max_keys = 2}),
              "probe");
      if (!page.entries.empty()) fail("probe", error(Errc::internal, "something is left"));
    });
  }

 private:
  metadata::Client& client() { return node_->client(); }

  struct Count {
    std::uint64_t rounds = 1;
    std::uint64_t operations_each = 1;
  };
  /// The first round warms the caches, as on a busy server.
  void measure(const char* name, Count count, const std::function<void()>& round) {
    round();
    const double before = cpu_seconds();
    for (std::uint64_t i = 0; i < count.rounds; ++i) round();
    std::printf(", \"%s_us\": %.2f", name,
                (cpu_seconds() - before) * 1e6 / static_cast<double>(count.rounds * count.operations_each));
  }

  Task<> find_many(std::function<std::string(std::uint64_t)> key) {
    for (std::uint64_t i = 0; i < kReads; ++i) {
      const auto found = co_await client().find_object(bucket_, key(random_()), false);
      if (!found && found.error().code != Errc::no_such_key) co_return found.error();
    }
    co_return Unit{};
  }
  void find(const char* name, const std::function<std::string(std::uint64_t)>& key) {
    measure(name, {.operations_each = kReads}, [&] { run(runtime_, find_many(key), name); });
  }

  void list_pages(const char* name, const std::function<std::string()>& start) {
    std::uint64_t listed = 0;
    const double before = foreground_cpu_seconds();
    for (std::uint64_t pages = 0; pages < kPages; ++pages) {
      const auto page = run(runtime_, client().list_objects({.bucket = bucket_, .start_after = start()}), "list");
      listed += page.entries.size();
    }
    std::printf(", \"%s_us_per_key\": %.3f", name,
                (foreground_cpu_seconds() - before) * 1e6 / static_cast<double>(listed));
  }

  void list() {
    list_pages("list", [this] { return key_of(random_() % objects_); });
    std::uint64_t prefixes = 0;
    measure("list_delimiter", {.rounds = kPages * 10}, [&] {
      metadata::ListQuery query{.bucket = bucket_, .prefix = std::string(kTable), .delimiter = "/"};
      prefixes = run(runtime_, client().list_objects(std::move(query)), "list").common_prefixes.size();
    });
    std::printf(", \"prefixes\": %llu", static_cast<unsigned long long>(prefixes));
  }

  Runtime runtime_{1};
  std::unique_ptr<metadata::Node> node_;
  BucketId bucket_;
  LeaseId lease_;
  std::uint64_t objects_ = 0;
  std::mt19937_64 random_{1};
};

}  // namespace
}  // namespace firn

int main(int argc, char** argv) {
  if (argc < 3 || std::filesystem::exists(argv[1])) {
    std::fprintf(stderr, "usage: growth_bench NEW-DIRECTORY OBJECTS…\n");
    return 2;
  }
  firn::Growth growth(argv[1]);
  for (int i = 2; i < argc; ++i) {
    growth.grow_to(static_cast<std::uint64_t>(std::strtod(argv[i], nullptr)));
    growth.measure();
  }
  growth.remove_an_eighth(0);
  growth.list_among_removed("list_at_once");
  firn::rest();
  growth.list_among_removed("list_compacted");
  std::puts("}");
  growth.remove_an_eighth(1);
  growth.probe("probe_at_once");
  firn::rest();
  growth.probe("probe");
  growth.measure();
}
