// Counts the metadata rows that are read to expire 1,000 due objects, by queries and by apply, on RocksDB.
//   expiry_bench DIRECTORY OBJECTS
// Every object is in the index. DIRECTORY must not exist, and is removed at the end. Prints one JSON object.
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "apply/applier.h"
#include "firn/metadata/due_keys.h"
#include "key_plan.h"
#include "query/query.h"
#include "store/rocks_store.h"
#include "typed/table.h"

namespace firn::metadata {
namespace {

constexpr std::uint64_t kDueObjects = 1000;
constexpr std::chrono::milliseconds kDay = std::chrono::hours(24);

/// Counts every row that a scan stops at.
class CountingCursor final : public Cursor {
 public:
  CountingCursor(std::unique_ptr<Cursor> cursor, std::uint64_t& rows) : cursor_(std::move(cursor)), rows_(++rows) {}
  bool valid() const override { return cursor_->valid(); }
  std::string_view key() const override { return cursor_->key(); }
  std::string_view value() const override { return cursor_->value(); }
  void next() override { ++rows_, cursor_->next(); }
  void seek(std::string_view key) override { ++rows_, cursor_->seek(key); }
  Result<> status() const override { return cursor_->status(); }

 private:
  std::unique_ptr<Cursor> cursor_;
  std::uint64_t& rows_;
};

class CountingReader final : public Reader {
 public:
  CountingReader(const RocksStore& store, std::uint64_t& rows) : reader_(RocksReader::snapshot(store)), rows_(rows) {}
  Result<bool> get(Family family, std::string_view key, std::string& value) const override {
    ++rows_;
    return reader_.get(family, key, value);
  }
  std::unique_ptr<Cursor> scan(Family family, std::string_view from, std::string_view to) const override {
    return std::make_unique<CountingCursor>(reader_.scan(family, from, to), rows_);
  }

 private:
  RocksReader reader_;
  std::uint64_t& rows_;
};

double thread_cpu_ms() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) * 1e3 + static_cast<double>(used.tv_nsec) / 1e6;
}

class Bench {
 public:
  explicit Bench(const std::string& directory)
      : store_(RocksStore::open({.directory = directory}, {[] {}, [](const std::string&) { return false; }}).value()),
        applier_(Applier::open(RocksReader::snapshot(*store_)).value()),
        bucket_(std::get<Bucket>(apply(CreateBucket{"bench", ""})).id),
        revision_(execute(ChangeEntries{bucket_, {{EntryChange::Action::put, std::string(kLifecycleKind)}}})) {}

  /// The due objects are spread evenly among the others.
  void fill(std::uint64_t objects) {
    AddDueKeys add{.bucket = bucket_};
    for (std::uint64_t number = 0; number < objects; ++number) {
      const std::string body(number % (objects / kDueObjects) == 0 ? 1 : 2, 'x');
      const std::string key = "logs/" + std::to_string(objects + number);
      apply(PutObject{
          .bucket = bucket_, .key = key, .size_bytes = body.size(), .etag = std::string(32, '0'), .body = {body}});
      add.hints.push_back({DueQueue::expiry, key, evaluator_.bounds_after_put(key, body.size(), now_ms_).expiry_ms});
      if (add.hints.size() < kDueItemsMax && number + 1 < objects) continue;
      execute(add);
      add.hints.clear();
    }
  }

  /// The requests of the expiry job, until nothing is due.
  void expire(std::uint64_t objects) {
    now_ms_ += 3 * kDay.count();
    rows_ = 0;
    const double cpu_before = thread_cpu_ms();
    while (!read(ListDueQueues{.now_ms = now_ms_}).due.empty()) {
      ExpireVersions expire{.bucket = bucket_, .rules = revision_};
      UpdateDueKeys update{.bucket = bucket_, .rules = revision_, .horizon_ms = now_ms_ + pace_.hour_ms};
      for (const DueKey& due : read(ReadDueKeys{.bucket = bucket_, .now_ms = now_ms_}).rows) {
        const lifecycle::KeyPlan plan(due, DueQueue::expiry, evaluator_, pace_, now_ms_);
        for (const lifecycle::Step& step : plan.steps()) expire.versions.push_back(step.version);
        update.updates.push_back(plan.update(now_ms_));
      }
      execute(expire);
      execute(update);
    }
    const double cpu_ms = thread_cpu_ms() - cpu_before;
    const std::uint64_t left = query::usage(RocksReader::snapshot(*store_), bucket_).value().objects;
    std::printf("{\"objects\": %llu, \"expired\": %llu, \"rows_read\": %llu, \"cpu_ms\": %.1f}\n",
                static_cast<unsigned long long>(objects), static_cast<unsigned long long>(objects - left),
                static_cast<unsigned long long>(rows_), cpu_ms);
  }

 private:
  AnswerValue apply(Operation operation) {
    const std::string entry = encode_command({.time_ms = now_ms_, .operation = std::move(operation)});
    const CountingReader reader(*store_, rows_);
    Transaction changes(reader);
    Outcome outcome = applier_.apply(applier_.progress().applied_index + 1, entry, changes).value();
    FIRN_ASSERT(store_->commit(changes));
    return std::move(outcome.answer).value();
  }
  template <class Request>
  typename Request::Response execute(const Request& command) {
    return std::any_cast<typename Request::Response>(std::get<TypedResponse>(apply(encode_typed(command))).value);
  }
  template <class Request>
  typename Request::Response read(const Request& query) {
    return std::any_cast<typename Request::Response>(run_typed(CountingReader(*store_, rows_), query).value().value);
  }

  const lifecycle::Rules rules_{{{.filter = {.size_below = 2}, .expiration_days = 1}, {.expiration_days = 90}}};
  const lifecycle::Evaluator evaluator_{rules_, kDay};
  const lifecycle::Pace pace_{kDay};
  UnixMs now_ms_ = 1'700'000'000'000;
  std::uint64_t rows_ = 0;
  std::unique_ptr<RocksStore> store_;
  Applier applier_;
  BucketId bucket_;
  Revision revision_;
};

}  // namespace
}  // namespace firn::metadata

int main(int argc, char** argv) {
  const auto objects = argc == 3 ? static_cast<std::uint64_t>(std::stod(argv[2])) : 0;
  if (objects < firn::metadata::kDueObjects || !std::filesystem::create_directory(argv[1])) {
    std::fputs("usage: expiry_bench NEW_DIRECTORY OBJECTS, with at least 1000 objects\n", stderr);
    return 2;
  }
  {
    firn::metadata::Bench bench(argv[1]);
    bench.fill(objects);
    bench.expire(objects);
  }
  std::filesystem::remove_all(argv[1]);
}
