#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "client/process.h"
#include "client/results.h"
#include "firn/base/runtime.h"
#include "firn/base/wait_on.h"
#include "firn/iceberg/puffin.h"
#include "firn/iceberg/row_map.h"
#include "firn/iceberg/worker_protocol.h"

namespace firn::iceberg {
namespace {

using protocol::Kind;
using testing::HasSubstr;

DataFile file_with_every_field() {
  return {.content = FileContent::equality_deletes,
          .path = "s3://lake/f",
          .format = "PARQUET",
          .partition = {std::monostate{}, true, std::int64_t{-5}, -0.5, std::string("\0\xFF", 2)},
          .record_count = INT64_MAX,
          .size_bytes = 7,
          .column_sizes = {{{1, 2}}},
          .value_counts = {{{3, 4}}},
          .null_value_counts = {{{5, 6}}},
          .nan_value_counts = {{{7, 8}}},
          .lower_bounds = {{{2147483546, "a"}}},
          .upper_bounds = {{{-1, "z"}}},
          .key_metadata = "key",
          .split_offsets = {{4, 9}},
          .equality_ids = {{1, 2}},
          .sort_order_id = 3,
          .first_row_id = 10,
          .referenced_data_file = "s3://lake/d",
          .content_offset = 11,
          .content_size_bytes = 12};
}

TEST(WorkerProtocol, AResultKeepsEveryFieldAndNoPrefixOfItDecodes) {
  const std::string encoded = protocol::encode(Rewritten{file_with_every_field(), {"map"}, 5});
  const auto decoded = protocol::decode<Rewritten>(encoded);
  ASSERT_TRUE(decoded);
  EXPECT_TRUE(decoded->file == file_with_every_field());
  EXPECT_EQ(decoded->rows.encoded, "map");
  for (std::size_t size = 0; size < encoded.size(); ++size) {
    EXPECT_FALSE(protocol::decode<Rewritten>(encoded.substr(0, size))) << size;
  }
  EXPECT_FALSE(protocol::decode<Rewritten>(encoded + '\0'));
}

TEST(WorkerProtocol, TheNumberOfItemsIsLimited) {
  References references;
  references.data_paths["f"].resize(1'999'999);
  EXPECT_TRUE(protocol::decode<References>(protocol::encode(references)));
  references.data_paths["f"].emplace_back();
  EXPECT_FALSE(protocol::decode<References>(protocol::encode(references)));
}

TEST(WorkerProtocol, AnyChangedByteOfAHeaderIsNoticed) {
  const std::string header = protocol::encode_header(Kind::failure, "reason");
  EXPECT_TRUE(protocol::checksum_matches(*protocol::decode_header(header), "reason"));
  for (std::size_t at = 0; at < header.size(); ++at) {
    std::string damaged = header;
    damaged[at] ^= 1;
    const auto decoded = protocol::decode_header(damaged);
    EXPECT_FALSE(decoded && decoded->payload_bytes == 6 && protocol::checksum_matches(*decoded, "reason")) << at;
  }
}

TEST(RowMap, AdjacentRunsAreJoined) {
  RowMapWriter writer;
  for (const RowRun run : {RowRun{1, 0, 2}, {1, 2, 3}, {0, 9, 0}, {0, 5, 1}}) writer.add(run);
  const RowMap map = writer.finish();
  RowMapReader reader(map);
  std::vector<std::int64_t> numbers;
  while (const auto run = reader.next()) numbers.insert(numbers.end(), {run->input, run->first, run->count});
  EXPECT_THAT(numbers, testing::ElementsAre(1, 0, 5, 0, 5, 1));
  EXPECT_TRUE(reader.finished());
}

TEST(WorkerResult, ARewriteMustMatchItsTaskAndTheStoredFile) {
  const RewriteTask task{.inputs = {{.file = {.record_count = 3}}}, .output_path = "s3://lake/out"};
  const auto accepts = [&](std::string path, std::int64_t records, std::vector<std::int64_t> mapped,
                           std::optional<std::int64_t> stored) {
    const DataFile file{.path = std::move(path), .record_count = records, .size_bytes = 100};
    return check_result(task, Rewritten{file, concatenated_rows(mapped)}, stored).has_value();
  };
  EXPECT_TRUE(accepts("s3://lake/out", 3, {3}, 100));
  EXPECT_FALSE(accepts("s3://lake/other", 3, {3}, 100));
  EXPECT_FALSE(accepts("s3://lake/out", 3, {3}, 99));
  EXPECT_FALSE(accepts("s3://lake/out", 3, {3}, std::nullopt));
  EXPECT_FALSE(accepts("s3://lake/out", 3, {2}, 100));
  EXPECT_FALSE(accepts("s3://lake/out", 4, {4}, 100));
  EXPECT_FALSE(accepts("s3://lake/out", 3, {2, 1}, 100));
}

TEST(Puffin, AFileReadsBackAndNoPrefixOfItDoes) {
  PuffinBlob blob{.type = "deletion-vector-v1", .fields = {7}, .properties = {{"referenced-data-file", "a\"é"}}};
  const std::string file = write_puffin(blob, "content", "test");
  EXPECT_EQ(file.substr(blob.offset, blob.length), "content");
  EXPECT_TRUE(*read_puffin_footer(file) == std::vector{blob});
  for (std::size_t size = 0; size < file.size(); ++size) EXPECT_FALSE(read_puffin_footer(file.substr(0, size))) << size;
  EXPECT_FALSE(read_puffin_footer(std::string(file).erase(4, 1))) << "the blob overlaps the footer";
}

TEST(Puffin, AnyChangedByteOfADeletionVectorIsNoticed) {
  const std::string blob = frame_deletion_vector("bitmap");
  EXPECT_EQ(*unframe_deletion_vector(blob), "bitmap");
  for (std::size_t at = 0; at < blob.size(); ++at) {
    std::string damaged = blob;
    damaged[at] ^= 1;
    EXPECT_FALSE(unframe_deletion_vector(damaged)) << at;
  }
}

class WorkerProcessTest : public testing::Test, public JobControl {
 protected:
  WorkerProcessTest() { runtime_.start(); }
  ~WorkerProcessTest() override {
    runtime_.stop();
    std::filesystem::remove(options_.program);
  }

  Task<> checkpoint() override {
    if (charged_ > budget_) co_return Errc::cancelled;
    co_return Unit{};
  }
  void charge(std::chrono::nanoseconds cpu) override { charged_ += cpu; }
  void set_progress(std::uint64_t, std::uint64_t, std::string_view) override {}

  /// The error of starting a shell script as the worker.
  Error start(const std::string& script) {
    std::ofstream(options_.program) << "#!/bin/sh\n" << script << "\n";
    std::filesystem::permissions(options_.program, std::filesystem::perms::owner_all);
    return wait_on(runtime_.io(0), WorkerProcess::start(runtime_, *this, options_)).error();
  }

  Runtime runtime_{1};
  WorkerOptions options_{.program = std::filesystem::absolute("worker-" + std::to_string(getpid()))};
  std::chrono::nanoseconds charged_{}, budget_ = std::chrono::hours(1);
};

TEST_F(WorkerProcessTest, ASilentProcessIsAbandoned) {
  options_.stall_timeout = std::chrono::milliseconds(300);
  EXPECT_THAT(start("exec /bin/sleep 600").message, HasSubstr("made no progress"));
}

TEST_F(WorkerProcessTest, ABusyProcessIsChargedAndCanBeCancelled) {
  budget_ = std::chrono::milliseconds(50);
  EXPECT_EQ(start("while :; do :; done").code, Errc::cancelled);
}

TEST_F(WorkerProcessTest, AnExitIsReportedWithPrintableDiagnostics) {
  const Error failure = start(R"(printf 'no\nlibrary \377\n' >&2; exit 127)");
  EXPECT_EQ(failure.code, Errc::internal);
  EXPECT_THAT(failure.message, HasSubstr("exited with status 127: no library ?."));
}

}  // namespace
}  // namespace firn::iceberg
