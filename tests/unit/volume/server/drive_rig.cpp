#include "drive_rig.h"

#include <gtest/gtest.h>
#include <rocksdb/file_system.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/system_clock.h>
#include <rocksdb/table_properties.h>

#include <cstdlib>
#include <cstring>
#include <random>
#include <thread>

#include "firn/hash/checksum.h"

namespace firn::volume {
namespace {

std::atomic<unsigned> space_checks{0};

/// An index file whose reads block while `hangs` is set.
class IndexFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  IndexFile(std::unique_ptr<rocksdb::FSRandomAccessFile>&& file, const std::atomic<bool>& hangs)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), hangs_(hangs) {}
  ~IndexFile() override { ++index_files_closed[Runtime::current() == Runtime::kNotAnIoThread]; }
  // NOLINTNEXTLINE(readability-function-size): RocksDB's signature.
  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t n, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* context) const override {
    while (hangs_) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return target()->Read(offset, n, options, result, scratch, context);
  }

 private:
  const std::atomic<bool>& hangs_;
};

/// In memory, sometimes without space, and sometimes out of reach.
class IndexFiles final : public rocksdb::FileSystemWrapper {
 public:
  IndexFiles(const std::atomic<bool>& has_space, const std::atomic<bool>& hangs)
      : FileSystemWrapper(std::unique_ptr<rocksdb::Env>(rocksdb::NewMemEnv(rocksdb::Env::Default()))->GetFileSystem()),
        has_space_(has_space),
        hangs_(hangs) {}
  rocksdb::IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override {
    const rocksdb::IOStatus opened = target()->NewRandomAccessFile(name, options, file, context);
    if (opened.ok()) *file = std::make_unique<IndexFile>(std::move(*file), hangs_);
    return opened;
  }
  const char* Name() const override { return "firn.index_files"; }
  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    if (!has_space_) return rocksdb::IOStatus::NoSpace("the test has filled the drive");
    return target()->NewWritableFile(name, options, file, context);
  }
  rocksdb::IOStatus GetFreeSpace(const std::string&, const rocksdb::IOOptions&, std::uint64_t* bytes,
                                 rocksdb::IODebugContext*) override {
    *bytes = has_space_ ? 1U << 30 : 0;
    ++space_checks;
    return rocksdb::IOStatus::OK();
  }

 private:
  const std::atomic<bool>& has_space_;
  const std::atomic<bool>& hangs_;
};

/// RocksDB looks for space every five seconds, and rests for one after a failure: with this clock it takes no time.
class HastyClock final : public rocksdb::SystemClockWrapper {
 public:
  HastyClock() : SystemClockWrapper(rocksdb::SystemClock::Default()) {}
  const char* Name() const override { return "firn.hasty_clock"; }
  std::uint64_t NowMicros() override { return target_->NowMicros() - 4'990'000; }
  void SleepForMicroseconds(int) override { target_->SleepForMicroseconds(1'000); }
};

class IndexEnvironment final : public rocksdb::EnvWrapper {
 public:
  IndexEnvironment(const std::atomic<bool>& has_space, const std::atomic<bool>& hangs)
      : EnvWrapper(rocksdb::NewCompositeEnv(std::make_shared<IndexFiles>(has_space, hangs))) {
    system_clock_ = std::make_shared<HastyClock>();
  }
};

}  // namespace

std::uint64_t test_seed() {
  const char* given = std::getenv("FIRN_TEST_SEED");
  return given == nullptr ? 20240611 : std::strtoull(given, nullptr, 10);
}

RecordKey key_of(std::uint64_t counter, std::uint32_t stripe, std::uint8_t shard) {
  return {{LeaseId{7}, counter}, stripe, shard};
}

Buffer test_payload(const RecordKey& key, std::uint32_t stored_bytes) {
  Buffer bytes(stored_bytes);
  std::mt19937_64 random(key.extent.counter * 1'000'003 + key.stripe * 257 + key.shard);
  for (std::size_t at = 0; at < bytes.size(); at += sizeof(std::uint64_t)) {
    const std::uint64_t value = random();
    std::memcpy(bytes.data() + at, &value, sizeof value);
  }
  return bytes;
}

Append test_append(const RecordKey& key, std::uint32_t stored_bytes, Buffer& memory) {
  memory = Buffer(kPageBytes + stored_bytes);
  std::memset(memory.data(), 0, kPageBytes);
  const Buffer payload = test_payload(key, stored_bytes);
  if (stored_bytes > 0) std::memcpy(memory.data() + kPageBytes, payload.data(), stored_bytes);
  checksum_blocks(*reinterpret_cast<RecordHeader*>(memory.data()), 0, payload.view());
  return Append{.key = key,
                .set = SetId{1},
                .set_epoch = SetEpoch{1},
                .shape = {4, 2},
                .extent_bytes = std::uint64_t{4} * stored_bytes + 1,
                .chunk_bytes = std::max<std::uint32_t>(stored_bytes, kBlockBytes),
                .owner_bucket = BucketId{3},
                .record = memory.span()};
}

void damage_index(rocksdb::Env& env, const std::string& directory, unsigned percent) {
  std::vector<std::string> names;
  ASSERT_TRUE(env.GetChildren(directory, &names).ok());
  std::string path, table;
  for (const std::string& name : names) {
    std::string content;
    if (!name.ends_with(".sst")) continue;
    ASSERT_TRUE(rocksdb::ReadFileToString(&env, directory + "/" + name, &content).ok());
    if (content.size() <= table.size()) continue;
    path = directory + "/" + name;
    table = std::move(content);
  }
  rocksdb::Options options;
  options.env = &env;
  rocksdb::SstFileReader reader(options);
  ASSERT_TRUE(reader.Open(path).ok());
  table[reader.GetTableProperties()->data_size * percent / 100 - 10] ^= 1;
  ASSERT_TRUE(rocksdb::WriteStringToFile(&env, table, path).ok());
}

DriveRig::DriveRig(std::uint64_t seed) : DriveRig(seed, Options{}) {}

DriveRig::DriveRig(std::uint64_t seed, Options options)
    : runtime_(options.io_threads), disk_(seed, options.disk_bytes) {
  delete_index();
  runtime_.start();
  drive_options_.reserve_bytes = options.reserve_bytes;
  drive_options_.recycle_grace = options.recycle_grace;
  drive_options_.on_fenced = [this](DriveIndex, const Error& reason) {
    const std::lock_guard lock(mutex_);
    fences_.push_back(reason);
  };
  drive_options_.on_damaged = [this](const DamagedRecord& record) {
    const std::lock_guard lock(mutex_);
    damaged_.push_back(record);
    return true;
  };
  DriveIdentity identity;
  identity.cluster.bytes.fill(0xC1);
  identity.drive.bytes.fill(0xD1);
  identity.index = DriveIndex{1};
  identity.shape = {4, 2};
  identity.drives = 6;
  identity.segment_bytes = options.segment_bytes;
  identity.created_unix_ms = 1;
  const auto formatted = run(Drive::format(disk_, kDirectory, identity));
  EXPECT_TRUE(formatted) << formatted.error().detail;
}

DriveRig::~DriveRig() {
  drop_drive();
  runtime_.stop();
}

void DriveRig::drop_drive() {
  if (!drive_) return;
  // Fenced first, so that a drop is no clean stop: nothing more reaches the disk.
  drive_->fence(error(Errc::io_error, "the test drops the drive"));
  (void)run(drive_->stop());
  drive_.reset();
}

std::vector<Error> DriveRig::fences() {
  const std::lock_guard lock(mutex_);
  return fences_;
}

std::vector<DamagedRecord> DriveRig::damaged() {
  const std::lock_guard lock(mutex_);
  return damaged_;
}

Result<> DriveRig::open() {
  Index::Options index_options{.directory = std::string(kDirectory) + "/index", .env = env_.get()};
  auto opened = run(open_drive(runtime_, disk_, kDirectory, drive_options_, std::move(index_options)));
  if (!opened) return std::move(opened).error();
  drive_ = std::move(opened).value();
  return {};
}

Result<> DriveRig::stop() {
  auto stopped = run(drive_->stop());
  drive_.reset();
  return stopped;
}

/// Unlike a real crash, the rig closes the index, which can block beside an attempt to recover
/// (docs/internals/rocksdb.md).
void DriveRig::await_idle_recovery() {
  // A failing attempt checks for space a few times. After it, RocksDB only repeats that check.
  const unsigned enough = space_checks + 20;
  EXPECT_TRUE(
      eventually([&] { return run(drive_->sync_index()).code() != Errc::drive_full || space_checks > enough; }));
}

void DriveRig::crash() {
  if (drive_ && !index_has_space_) await_idle_recovery();
  disk_.cut_power_after(0);
  drop_drive();
  disk_.crash();
}

void DriveRig::kill() {
  disk_.kill_process();
  drop_drive();
}

void DriveRig::delete_index() { env_ = std::make_unique<IndexEnvironment>(index_has_space_, index_hangs_); }

Result<> DriveRig::append(const RecordKey& key, std::uint32_t stored_bytes) {
  Buffer memory;
  return run(drive_->append(test_append(key, stored_bytes, memory)));
}

Result<> DriveRig::append_and_sync(const RecordKey& key, std::uint32_t stored_bytes) {
  if (auto appended = append(key, stored_bytes); !appended) return appended;
  return run(drive_->sync());
}

Result<> DriveRig::check(const RecordKey& key, std::uint32_t stored_bytes) {
  auto bytes = run(drive_->read(key, {0, stored_bytes}));
  if (!bytes) return std::move(bytes).error();
  const auto& header = bytes->header();
  if (auto sound = verify_identity(header, key); !sound) return sound;
  if (auto sound = verify_blocks(header, bytes->first_block, bytes->blocks()); !sound) return sound;
  const Buffer expected = test_payload(key, stored_bytes);
  if (bytes->blocks().size() != stored_bytes ||
      (stored_bytes > 0 && std::memcmp(bytes->blocks().data(), expected.data(), stored_bytes) != 0)) {
    return error(Errc::internal, "other bytes than were appended");
  }
  return {};
}

DriveRig::Place DriveRig::place_of(const RecordKey& key) {
  auto bytes = run(drive_->read(key, {0, 0}));
  EXPECT_TRUE(bytes);
  if (!bytes) return {};
  const auto& header = bytes->header();
  char name[32];
  std::snprintf(name, sizeof name, "/segments/%08u.seg", header.segment);
  return {std::string(kDirectory) + name, header.offset_bytes};
}

bool DriveRig::eventually(const std::function<bool()>& condition) {
  constexpr auto kBound = std::chrono::seconds(60);
  const auto end = std::chrono::steady_clock::now() + kBound;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

void DriveRig::let_it_run() {
  constexpr int kTurns = 2'000;
  for (int i = 0; i < kTurns; ++i) ASSERT_TRUE(run(drive().list({}, 1)));
}

}  // namespace firn::volume
