#include "firn/metadata/ciphertext.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "changes/change_hash.h"
#include "firn/metadata/checked_change.h"
#include "test_site.h"

namespace firn::metadata {
namespace {

constexpr std::uint64_t kPartBytes = 5 << 20;

CipherRun run_of(std::uint64_t plain_bytes, char data_key) {
  const std::uint64_t blocks = (plain_bytes + kCipherBlockBytes - 1) / kCipherBlockBytes;
  return {.bucket_key = gateway(7),
          .wrapped_key = std::string(kWrappedKeyBytesMax, data_key),
          .plain_bytes = plain_bytes,
          .stored_bytes = plain_bytes + blocks * kCipherTagBytes};
}

class Ciphertext : public testing::Test {
 protected:
  void TearDown() override { EXPECT_EQ(site.machine.problem(), ""); }

  /// All have one size and ETag.
  PutObject encrypted(const std::string& key, char data_key) {
    PutObject put = site.put_of(key, std::string(100 + kCipherTagBytes, data_key));
    put.size_bytes = 100;
    put.etag = etag(1);
    put.attributes.encryption.mode = EncryptionMode::sse_s3;
    put.cipher = {run_of(100, data_key)};
    return put;
  }

  TestSite site{1};
};

TEST_F(Ciphertext, ListingsShowThePlainSizeAndTheOwner) {
  PutObject put = encrypted("key", 'a');
  put.attributes.content_type = "text/plain";
  put.attributes.owner = "123456789012";
  ASSERT_TRUE(site.machine.apply(put));
  ASSERT_TRUE(site.machine.apply(site.put_of("plain", "bytes")));
  const ListPage page = query::list_objects(site.machine.state, {.bucket = site.bucket}).value();
  EXPECT_EQ(page.entries.at(0).size_bytes, 100U);
  EXPECT_EQ(page.entries.at(0).owner, "123456789012");
  EXPECT_EQ(page.entries.at(1).owner, "");
  EXPECT_EQ(site.read(ListVersions{.bucket = site.bucket})->entries.at(0).object.owner, "123456789012");
  EXPECT_EQ(site.versions().at(0).object.cipher, put.cipher);
}

TEST_F(Ciphertext, RunsThatDoNotFitTheObjectAreRejected) {
  const std::vector<std::function<void(PutObject&)>> faults{
      [](PutObject& put) { put.attributes.encryption = {}; },
      [](PutObject& put) { put.attributes.encryption.mode = EncryptionMode::sse_c; },
      [](PutObject& put) { put.size_bytes = std::exchange(put.cipher, {}).at(0).stored_bytes; },
      [](PutObject& put) { ++put.size_bytes; },
      [](PutObject& put) { put.cipher.at(0).skip_bytes = 1; },
      [](PutObject& put) { put.cipher.at(0).wrapped_key.clear(); },
      [](PutObject& put) { ++put.cipher.at(0).stored_bytes; }};
  for (std::size_t i = 0; i < faults.size(); ++i) {
    PutObject put = encrypted("key", 'a');
    faults[i](put);
    EXPECT_EQ(site.machine.apply(put).code(), Errc::invalid_argument) << i;
  }
}

TEST_F(Ciphertext, TenThousandEncryptedPartsCompleteAndFitIntoOneReplayedCommand) {
  const Upload upload{.id = gateway(1), .key = "key", .attributes = {.encryption = {EncryptionMode::sse_kms, "team"}}};
  ASSERT_TRUE(site.machine.apply(CreateUpload{site.bucket, upload}));
  PutPart put{site.bucket, "key", upload.id, {.number = 1, .size_bytes = 1, .etag = etag(1)}, {.inline_bytes = "x"}};
  EXPECT_EQ(site.machine.apply(put).code(), Errc::invalid_argument) << "a plain part";

  // Each part is a range copy across two bodies.
  put.part.size_bytes = kPartBytes;
  put.part.cipher = {run_of(kPartBytes - 1, 'a'), run_of(1, 'b')};
  CompleteUpload complete{site.bucket, "key", upload.id};
  for (std::uint32_t number = 1; number <= 10'000; ++number) {
    put.part.number = number;
    put.body = extent_body(site.write_extent("-").extents.at(0).extent, put.part.stored_bytes());
    ASSERT_TRUE(site.machine.apply(put));
    complete.parts.push_back({number, put.part.etag});
  }
  for (int repeat = 0; repeat < 2; ++repeat) {
    const Completed completed = site.machine.apply_for<Completed>(complete).value();
    EXPECT_EQ(completed.size_bytes, 10'000 * kPartBytes);
    EXPECT_EQ(completed.encryption, upload.attributes.encryption);
  }
  SyncVersion command{.version = site.versions().at(0)};
  Object& record = command.version.object;
  EXPECT_EQ(record.stored_bytes(), 10'000 * put.part.stored_bytes());
  record.slices.clear();
  record.cipher.resize(kCipherRunsMax, record.cipher.front());
  for (PartInfo& part : record.parts) part.checksum.assign(checksum_bytes(ChecksumAlgorithm::sha512), 'c');
  EXPECT_LT(encode_typed(command).payload.size(), kCommandBytesMax - 2 * kAclBytesMax);
}

TEST_F(Ciphertext, AReplicaNeverSharesAnotherEncryptionOfTheSamePlaintext) {
  TestSite replica{2};
  site.bind_writer();
  replica.bind_replica(site);
  ASSERT_TRUE(replica.execute(SyncSettings{replica.bucket, replica.head()}));
  ASSERT_TRUE(replica.execute(FinishSync{replica.bucket, replica.head()}));
  const auto replay = [&](const PutObject& put, const ReplicaBody& body) {
    EXPECT_TRUE(site.machine.apply(put));
    const ReadCommands next{.bucket = site.bucket, .after = replica.head(), .limit = 1};
    return replica.execute(ReplayChanges{replica.bucket, replica.head(), site.read(next)->changes, body}).code();
  };
  ASSERT_EQ(replay(encrypted("first", 'a'), {.bytes = replica.write_extent(std::string(116, 'a'))}), std::nullopt);
  const ReplicaBody shared{.shared =
                               SharedVersion{replica.bucket, "first", {}, replica.versions().at(0).object.modified_ms}};

  PutObject rewrapped = encrypted("copy", 'a');
  rewrapped.cipher.at(0).wrapped_key.back() = 'z';
  EXPECT_EQ(replay(rewrapped, shared), std::nullopt);
  EXPECT_EQ(replay(encrypted("twin", 'b'), shared), Errc::source_changed);
  EXPECT_EQ(replica.machine.problem(), "");
}

TEST_F(Ciphertext, TheRecordHashCoversAccessAndEncryption) {
  ASSERT_TRUE(site.machine.apply(encrypted("key", 'a')));
  const Object record = site.versions().at(0).object;
  const std::vector<std::function<void(Object&)>> edits{
      [](Object& each) { each.attributes.owner = "1"; }, [](Object& each) { each.attributes.acl = "1"; },
      [](Object& each) { each.attributes.encryption.kms_key = "1"; },
      [](Object& each) { each.cipher.at(0).bucket_key = gateway(8); },
      [](Object& each) { each.cipher.at(0).wrapped_key.back() = 'z'; }};
  for (std::size_t i = 0; i < edits.size(); ++i) {
    Object edited = record;
    edits[i](edited);
    EXPECT_NE(hash_record(edited), hash_record(record)) << i;
  }
}

TEST_F(Ciphertext, ACheckedChangeAppliesOnlyToTheRecordThatWasRead) {
  const auto change_of = [&](const char* acl) {
    const Object read = site.versions().at(0).object;
    return ChangeCheckedVersion{site.bucket, {.key = "key"}, read.order, read.changed, acl};
  };
  ASSERT_TRUE(site.machine.apply(site.put_of("key", "first")));
  const ChangeCheckedVersion of_replaced = change_of("stale");
  ASSERT_TRUE(site.machine.apply(site.put_of("key", "second")));
  EXPECT_EQ(site.execute(of_replaced).code(), Errc::source_changed);

  const ChangeCheckedVersion of_changed = change_of("stale");
  EXPECT_TRUE(site.execute(change_of("grants")));
  EXPECT_EQ(site.execute(of_changed).code(), Errc::source_changed);
  EXPECT_EQ(site.versions().at(0).object.attributes.acl, "grants");
}

}  // namespace
}  // namespace firn::metadata
