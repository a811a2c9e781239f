// Versions on a node with real drives: feature levels, full drives, backups, and the search for unreadable objects.
#include <gtest/gtest.h>

#include "firn/maintenance/unreadable_objects.h"
#include "firn/metadata/versions.h"
#include "machine.h"
#include "test_node.h"

namespace firn::metadata {
namespace {

class VersionsOnANode : public testing::Test {
 protected:
  void start(std::uint32_t level) {
    node.options.feature_level = level;
    ASSERT_TRUE(node.start());
    ASSERT_TRUE(node.run(node.node().raise_level()));
    ASSERT_TRUE(node.run(client().put_cluster_map(six_drives(1, 1))));
    lease = node.run(client().register_gateway(Uuid{})).value();
    bucket = node.run(client().create_bucket("first", "")).value().id;
  }
  Client& client() { return node.client(); }
  void enable_versioning() {
    ASSERT_TRUE(node.run(client().execute(ConfigureVersioning{bucket, Versioning::State::enabled})));
  }
  VersionId put(const std::string& key, std::uint64_t extent) {
    return node.run(client().put_object(put_extent(bucket, key, {lease, extent}, 1'000))).value().version;
  }
  Result<std::vector<Deleted>> remove(DeleteObject wanted) {
    return node.run(client().delete_objects(bucket, {std::move(wanted)}));
  }
  Result<server::UnreadableObjects> unreadable(std::vector<ExtentId> extents, bool closing = false) {
    return node.run(server::find_unreadable_objects(client(), std::move(extents), [closing] { return closing; }));
  }

  TestNode node{1, 0};
  LeaseId lease;
  BucketId bucket;
};

/// The previous release would ignore these members and apply another command.
TEST_F(VersionsOnANode, AreNotProposedAtLevel1) {
  ASSERT_NO_FATAL_FAILURE(start(1));
  put("key", 1);
  constexpr Errc kRejected = Errc::feature_level_required;
  EXPECT_EQ(remove({.key = "key", .version = VersionId{1, 1}}).code(), kRejected);
  EXPECT_EQ(remove({.key = "key", .if_match_size = 1}).code(), kRejected);
  EXPECT_EQ(remove({.key = "key", .if_match_modified_ms = 1}).code(), kRejected);
  PutObject locked = put_inline(bucket, "key", "rows");
  locked.attributes.legal_hold = LegalHold::on;
  EXPECT_EQ(node.run(client().put_object(locked)).code(), kRejected);
  EXPECT_EQ(node.run(client().create_upload(bucket, {.key = "key", .attributes = locked.attributes})).code(),
            kRejected);
  EXPECT_EQ(node.run(client().execute(ConfigureVersioning{bucket, Versioning::State::enabled})).code(), kRejected);
  for (const Attributes& attributes :
       {Attributes{.encryption = {EncryptionMode::sse_c}}, Attributes{.owner = "1"}, Attributes{.acl = "1"}}) {
    PutObject empty = put_inline(bucket, "key", "");
    empty.attributes = attributes;
    EXPECT_EQ(node.run(client().put_object(empty)).code(), kRejected);
    EXPECT_EQ(node.run(client().create_upload(bucket, {.key = "key", .attributes = attributes})).code(), kRejected);
  }

  ASSERT_TRUE(node.run(client().put_tags(bucket, "key", {{"a", "b"}})));
  EXPECT_EQ(node.run(client().read(FindVersion{bucket, "key"})).value().object.changed, 0U);
  EXPECT_TRUE(remove({.key = "key", .version = VersionId{}}).value().at(0).existed);
}

TEST_F(VersionsOnANode, AreDeletedByIdButGetFewMarkersOnAFullDrive) {
  ASSERT_NO_FATAL_FAILURE(start(2));
  enable_versioning();
  const VersionId first = put("key", 1), second = put("key", 2);
  node.stop();
  // A node that cannot take its reserve of space treats the drive as full.
  const auto reserve = node.drive(0) / "meta" / "reserve";
  ASSERT_TRUE(std::filesystem::remove(reserve) && std::filesystem::create_directory(reserve));
  ASSERT_TRUE(node.start());

  EXPECT_EQ(node.run(client().rename_object({bucket, "key", "other"})).code(), Errc::insufficient_storage);
  std::vector<DeleteObject> keys(100, DeleteObject{std::string(1000, 'k')});
  keys.insert(keys.end(), {{"key", {}, first}, {"key"}, {"key", {}, second}, {"other"}});
  const auto all = node.run(client().delete_objects(bucket, keys)).value();
  ASSERT_EQ(all.size(), keys.size());
  EXPECT_NE(all[0].failure, Errc::insufficient_storage);
  EXPECT_TRUE(all[100].existed && all[102].existed);
  EXPECT_EQ(all[101].failure, Errc::insufficient_storage);
  EXPECT_EQ(all[103].failure, Errc::insufficient_storage);
}

TEST_F(VersionsOnANode, SurviveARestoreAndNeverRepeatAnId) {
  ASSERT_NO_FATAL_FAILURE(start(2));
  enable_versioning();
  const VersionId noncurrent = put("key", 1);
  ASSERT_TRUE(remove({.key = "key"}));
  const auto file = node.path() / "backup";
  ASSERT_TRUE(node.run(node.node().backup(file)));

  std::vector<VersionId> later;
  for (int round = 0; round < 2; ++round) {
    TestNode restored(1, 0);
    Node::Options options = restored.options;
    options.drives.push_back({DriveIndex{0}, restored.drive(0)});
    ASSERT_TRUE(Node::restore(restored.runtime(), options, file));
    ASSERT_TRUE(restored.start());
    Client& clone = restored.client();
    EXPECT_TRUE(restored.run(clone.read(FindVersion{bucket, "key", noncurrent})));
    // The restore closed the lease, so only the version's reference keeps the extent from the orphan sweep.
    EXPECT_EQ(restored.run(clone.needed({{lease, 1}, {lease, 2}})).value(), (std::vector{true, false}));
    later.push_back(restored.run(clone.put_object(put_inline(bucket, "key", "rows"))).value().version);
    EXPECT_EQ(restored.run(restored.node().verify()).value().problems, 0U);
  }
  EXPECT_EQ(later[0].sequence, later[1].sequence);
  EXPECT_NE(later[0], later[1]);
}

TEST_F(VersionsOnANode, AreNamedWithTheirCopiesWhenUnreadable) {
  ASSERT_NO_FATAL_FAILURE(start(2));
  enable_versioning();
  const VersionId noncurrent = put("key", 1);
  put("key", 2);
  put("readable", 3);
  std::vector<DeleteObject> markers(kPageRowsMax + 1, {.key = "fills a page"});
  ASSERT_TRUE(node.run(client().delete_objects(bucket, markers)));
  bucket = node.run(client().create_bucket("second", "")).value().id;
  put("copy", 2);

  const auto found = unreadable({{lease, 2}, {lease, 1}, {lease, 999}}).value();
  EXPECT_EQ(found.count, 3U);
  const std::string old = "first/key (noncurrent version " + to_string(noncurrent) + ")";
  EXPECT_EQ(found.names, (std::vector<std::string>{"first/key", old, "second/copy"}));
  EXPECT_EQ(unreadable({}, true).value().count, 0U) << "nothing is read without an extent";
  EXPECT_EQ(unreadable({{lease, 1}}, true).code(), Errc::cancelled);
}

}  // namespace
}  // namespace firn::metadata
