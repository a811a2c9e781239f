// Random commands at a writer, replayed by a replica that in turn feeds a second one.
#include <algorithm>
#include <array>
#include <random>
#include <set>

#include "firn/metadata/site_settings.h"
#include "firn/metadata/wire.h"
#include "test_site.h"

namespace firn::metadata {
namespace {

using State = Versioning::State;

/// All that must be equal at every site.
std::string describe(KeyedVersion version) {
  Object& object = version.object;
  object.order = {};
  object.slices.clear();
  object.changed = 0;
  object.tiered.reset();
  return version.key + " " + std::to_string(object.version.sequence) + " " + to_hex(wire::encode(version));
}

std::vector<std::string> describe(const std::vector<KeyedVersion>& versions) {
  std::vector<std::string> lines;
  lines.reserve(versions.size());
  for (const KeyedVersion& version : versions) lines.push_back(describe(version));
  return lines;
}

struct Follower {
  TestSite& site;
  TestSite& source;
  bool skips = false;
  bool bound = false;
  std::optional<ScanPage> page = {};
  std::set<std::pair<std::string, std::uint64_t>> skipped = {};  ///< Keys and sequence numbers.
};

class Model {
 public:
  explicit Model(unsigned seed) : random_(seed), locks_(seed % 4 == 0), versioned_from_(seed % 3 * 100) {
    for (int i = 0; i < 12; ++i) write();
    writer_.bind_writer();
    remember();
  }

  void step(bool writes) {
    for (TestSite* site : {&writer_, &middle_, &leaf_}) site->machine.now_ms += 1'000;
    if (writes && chance(2)) write();
    if (writes && chance(8)) move_bytes(writer_);
    remember();
    if (chance(8)) move_bytes(middle_);
    if (!chance(4)) follow(followers_[0]);
    if (followers_[0].bound && !middle_.bound().binding.sync && !chance(4)) follow(followers_[1]);
    for (TestSite* site : {&writer_, &middle_, &leaf_}) ASSERT_EQ(site->machine.problem(), "") << site->self.name;
    for (const Follower& follower : followers_) compare(follower);
  }

  bool is_idle() const { return followers_[1].bound && !leaf_.bound().binding.sync && leaf_.head() == writer_.head(); }

  void expect_nothing_held() {
    for (Follower& follower : followers_) {
      follower.site.acknowledge(follower.source);
      EXPECT_EQ(follower.source.held_bytes(), 0U);
      EXPECT_EQ(follower.site.bound().total_bytes, writer_.bound().total_bytes);
      const auto settings = follower.site.read(ScanSettings{follower.site.bucket}).value();
      EXPECT_EQ(wire::encode(settings), wire::encode(writer_.read(ScanSettings{writer_.bucket}).value()));
    }
  }

 private:
  std::size_t below(std::size_t bound) { return random_() % bound; }
  bool chance(std::size_t one_in) { return below(one_in) == 0; }
  std::string any_key() { return std::string(1, static_cast<char>('a' + below(4))); }
  std::optional<KeyedVersion> any_version(const TestSite& site) {
    const std::vector<KeyedVersion> all = site.versions();
    return all.empty() ? std::nullopt : std::optional(all[below(all.size())]);
  }
  void remember() { history_[writer_.head().sequence] = writer_.versions(); }

  /// The writer may reject any of these commands.
  void write() {
    const BucketId bucket = writer_.bucket;
    const std::size_t kind = below(20);
    if (++writes_ > versioned_from_ && (kind == 0 || writes_ == versioned_from_ + 1)) return configure();
    if (kind < 7) return put();
    if (kind < 8) return upload();
    if (kind < 10) return (void)writer_.machine.apply(RenameObject{bucket, any_key(), any_key()});
    if (kind < 13) return change_version();
    DeleteObjects remove{bucket};
    for (std::size_t count = 1 + below(3); count > 0; --count) {
      const auto version = chance(4) ? std::nullopt : any_version(writer_);
      remove.keys.push_back({.key = version ? version->key : any_key(), .bypass_governance = true});
      if (version) remove.keys.back().version = version->object.version;
    }
    (void)writer_.machine.apply(std::move(remove));
  }

  void configure() {
    ConfigureVersioning command{.bucket = writer_.bucket, .state = chance(2) ? State::enabled : State::suspended};
    if (locks_) command = {.bucket = writer_.bucket, .state = State::enabled, .object_lock = DefaultRetention{}};
    EXPECT_TRUE(writer_.execute(command));
  }

  void put() {
    const std::string bytes = chance(8) ? "" : "body " + std::to_string(random_());
    PutObject put = chance(2) ? put_inline(writer_.bucket, any_key(), bytes) : writer_.put_of(any_key(), bytes);
    put.attributes.user_metadata = {{"step", std::to_string(writes_)}};
    EXPECT_TRUE(writer_.machine.apply(std::move(put)));
  }

  void upload() {
    const std::string bytes = "part " + std::to_string(random_());
    const Upload upload{.id = gateway(static_cast<std::uint8_t>(++uploads_)), .key = any_key()};
    const Part part{.number = 3, .size_bytes = bytes.size(), .etag = etag(uploads_)};
    EXPECT_TRUE(writer_.machine.apply(CreateUpload{writer_.bucket, upload}));
    if (is_bound()) remember();
    EXPECT_TRUE(
        writer_.machine.apply(PutPart{writer_.bucket, upload.key, upload.id, part, writer_.write_extent(bytes)}));
    EXPECT_TRUE(writer_.machine.apply(CompleteUpload{writer_.bucket, upload.key, upload.id, {{3, part.etag}}}));
  }
  bool is_bound() const { return writer_.read(GetBinding{writer_.bucket}).value().has_value(); }

  void change_version() {
    const auto version = any_version(writer_);
    if (!version) return;
    ChangeVersion change{.bucket = writer_.bucket, .key = version->key, .version = version->object.version};
    change.sets_tags = true;
    change.bypass_governance = true;
    if (!chance(3)) change.tags = {{"step", std::to_string(writes_)}};
    if (locks_ && chance(2)) {
      const RetentionMode mode = chance(2) ? RetentionMode::governance : RetentionMode::compliance;
      change.retention = Retention{mode, writer_.machine.now_ms + 20'000};
      change.legal_hold = chance(4) ? LegalHold::on : LegalHold::off;
    }
    (void)writer_.execute(change);
  }

  void move_bytes(TestSite& site) {
    if (&site == &writer_) remember();
    const auto version = any_version(site);
    if (!version || version->object.size_bytes == 0) return;
    if (!version->object.tiered || chance(2)) return site.move_to_tier(*version);
    const BodyRef body = site.write_extent(site.read_bytes(version->object).value());
    EXPECT_TRUE(site.execute(RecallVersion{site.bucket, expect_unchanged(*version), body}));
  }

  /// One command of the follower, so that writes and moves fall between any two.
  void follow(Follower& follower) {
    TestSite& site = follower.site;
    if (!std::exchange(follower.bound, true)) return site.bind_replica(follower.source);
    if (chance(5)) site.acknowledge(follower.source);
    const BoundBucket own = site.bound();
    const std::optional<SyncState>& sync = own.binding.sync;
    if (own.head != (follower.page ? follower.page->position : follower.source.head())) {
      if (sync && sync->settings_done && !follower.page && chance(3)) read_page(follower, *sync);
      return replay(follower, own);
    }
    if (!sync) return;
    if (!sync->settings_done) {
      const auto page = follower.source.read(ScanSettings{follower.source.bucket, sync->settings_after}).value();
      EXPECT_TRUE(site.execute(SyncSettings{site.bucket, page.position, sync->settings_after, page.rows, page.next}));
    } else if (follower.page) {
      store_scanned(follower, *sync);
    } else if (chance(4)) {
      read_page(follower, *sync);
    }
  }

  void read_page(Follower& follower, const SyncState& sync) {
    const auto limit = static_cast<std::uint32_t>(1 + below(2));
    follower.page = follower.source.read(ScanBucket{follower.source.bucket, sync.scanned, limit}).value();
  }

  void store_scanned(Follower& follower, const SyncState& sync) {
    TestSite& site = follower.site;
    Page<KeyedVersion>& versions = follower.page->versions;
    const Position position = follower.page->position;
    if (versions.rows.empty()) {
      EXPECT_TRUE(versions.truncated || site.execute(FinishSync{site.bucket, position, sync.scanned}));
      return follower.page.reset();
    }
    const KeyedVersion& version = versions.rows.front();
    const ReplicaBody body = fetch(follower, version.key, version.object);
    EXPECT_EQ(site.execute(SyncVersion{site.bucket, position, sync.scanned, version, body}).code(), std::nullopt);
    versions.rows.erase(versions.rows.begin());
  }

  void replay(Follower& follower, const BoundBucket& own) {
    const auto page =
        follower.source.read(ReadCommands{.bucket = follower.source.bucket, .after = own.head, .limit = 1});
    ASSERT_TRUE(page) << page.error().detail;
    ReplayChanges command{.bucket = follower.site.bucket, .after = own.head, .changes = page->changes};
    for (const Change& change : command.changes) {
      EXPECT_EQ(change.command, own.head.sequence + 1);
      if (change.kind > Change::Kind::upload_completed || is_beyond_scan(change, own.binding.sync)) continue;
      command.body = fetch(follower, change.key, *change.record);
    }
    const auto replayed = follower.site.execute(command);
    ASSERT_TRUE(replayed) << replayed.error().detail;
    EXPECT_EQ(follower.site.execute(command).code(), Errc::revision_mismatch);
  }

  /// Reads the record's bytes at the source, and passes them to the follower in any of the ways.
  ReplicaBody fetch(Follower& follower, const std::string& key, const Object& record) {
    if (record.size_bytes == 0) return {};
    const Result<std::string> bytes = follower.source.read_bytes(record);
    EXPECT_TRUE(bytes) << "the source has freed the bytes of " << key;
    follower.skipped.erase({key, record.version.sequence});
    if (!bytes || (follower.skips && chance(4))) {
      follower.skipped.insert({key, record.version.sequence});
      return {.hole = true};
    }
    TestSite& site = follower.site;
    for (const auto& [own_key, own, latest] : site.versions()) {
      if (own.etag == record.etag) return {.shared = SharedVersion{site.bucket, own_key, own.version, own.modified_ms}};
    }
    if (chance(3)) return {.bytes = {.inline_bytes = *bytes}};
    if (chance(2)) return {.bytes = site.write_extent(*bytes)};
    const std::string first = bytes->substr(0, 3), second = bytes->substr(3);
    EXPECT_TRUE(site.execute(StagePiece{site.bucket, gateway(1), 2, second.size(), {.inline_bytes = second}}));
    EXPECT_TRUE(site.execute(StagePiece{site.bucket, gateway(1), 1, first.size(), site.write_extent(first)}));
    return {.transfer = gateway(1)};
  }

  void compare(const Follower& follower) {
    if (!follower.bound) return;
    const BoundBucket own = follower.site.bound();
    std::vector<KeyedVersion> expected;
    std::vector<Hole> holes;
    for (KeyedVersion version : history_.at(own.head.sequence)) {
      Object& object = version.object;
      const auto& sync = own.binding.sync;
      if (sync && is_unscanned(version.key, object.version.sequence, sync->scanned)) continue;
      if (object.size_bytes > 0 && follower.skipped.contains({version.key, object.version.sequence})) {
        holes.push_back({version.key, object.version});
        if (object.version.sequence == 0) continue;
        object = {.modified_ms = object.modified_ms,
                  .version = object.version,
                  .delete_marker = true,
                  .noncurrent_since_ms = object.noncurrent_since_ms};
      }
      expected.push_back(std::move(version));
    }
    const std::vector<KeyedVersion> versions = follower.site.versions();
    ASSERT_EQ(describe(versions), describe(expected)) << follower.site.self.name;
    EXPECT_EQ(own.binding.holes, holes.size());
    const auto same = [](const Hole& a, const Hole& b) { return a.key == b.key && a.version == b.version; };
    EXPECT_TRUE(std::ranges::is_permutation(follower.site.read(ListHoles{follower.site.bucket})->rows, holes, same));
    for (const KeyedVersion& version : versions) {
      if (version.object.delete_marker || !version.object.parts.empty()) continue;
      EXPECT_EQ(to_hex(md5(as_bytes(follower.site.read_bytes(version.object).value()))), version.object.etag);
    }
  }

  std::mt19937 random_;
  const bool locks_;
  const unsigned versioned_from_;
  unsigned writes_ = 0, uploads_ = 0;
  TestSite writer_{1}, middle_{2}, leaf_{3};
  std::array<Follower, 2> followers_{{{middle_, writer_}, {leaf_, middle_, true}}};
  std::map<std::uint64_t, std::vector<KeyedVersion>> history_;  ///< The writer's versions by sequence number.
};

TEST(ReplayModel, EachReplicaEqualsTheWriterAtItsPosition) {
  for (unsigned seed = 0; seed < 24; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Model model(seed);
    for (int step = 0; step < 400 || !model.is_idle(); ++step) {
      model.step(step < 400);
      ASSERT_FALSE(HasFailure()) << "step " << step;
      ASSERT_LT(step, 5'000);
    }
    model.expect_nothing_held();
  }
}

}  // namespace
}  // namespace firn::metadata
