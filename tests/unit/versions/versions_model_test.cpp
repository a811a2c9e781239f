// Random commands against a reference that keeps each key's versions in a vector.
#include <algorithm>
#include <map>
#include <random>
#include <set>

#include "firn/metadata/versions.h"
#include "typed_machine.h"

namespace firn::metadata {
namespace {
namespace versions_model_test {

using namespace std::string_literals;
using State = Versioning::State;
using Lines = std::vector<std::string>;

constexpr UnixMs kDayMs = 86'400'000;
const Lines kKeys{"a", "a\0"s, "a\0\1"s, "a/b", "a/c/d", "a0", "b/\xFF", "\xFF"};

/// Everything that the reference predicts about a version.
std::string describe(const std::string& key, const Object& version, bool latest) {
  const Attributes& attributes = version.attributes;
  return key + " " + to_string(version.version) + (latest ? " latest " : " ") +
         (version.delete_marker ? "marker" : "") + version.etag + " | " + std::to_string(version.size_bytes) + " " +
         std::to_string(static_cast<int>(attributes.retention.mode)) + " " +
         std::to_string(attributes.retention.until_ms) + " " + std::to_string(static_cast<int>(attributes.legal_hold));
}

std::string listed_part(const std::string& description) { return description.substr(0, description.find(" | ")); }

class VersionsModel : public TypedTest, public testing::WithParamInterface<unsigned> {
 protected:
  VersionsModel() {
    EXPECT_TRUE(machine.apply(PutClusterMap{six_drives(1, 1)}));
    lease_ = machine.apply_for<LeaseId>(RegisterGateway{Uuid{}}).value();
  }

  void step() {
    machine.now_ms += static_cast<UnixMs>(pick(kDayMs / 8)) - kDayMs / 32;  // Sometimes the clock goes back.
    const std::size_t choice = pick(100);
    if (choice < 30) return put();
    if (choice < 35) return complete();
    if (choice < 75) return remove();
    if (choice < 83) return rename();
    if (choice < 94) return change_lock();
    configure();
  }

  void compare() {
    Lines expected;
    for (const auto& [key, versions] : keys_) {
      for (const Object& each : versions) expected.push_back(describe(key, each, &each == &versions.front()));
    }
    ASSERT_EQ(scan_all(), expected);
    compare_listing(pick(2) == 0 ? "" : kKeys[pick(kKeys.size())].substr(0, pick(3)), Lines{"", "/", "\0"s}[pick(3)]);
    compare_reads(any_key());
    ASSERT_EQ(machine.problem(), "");
  }

  void expect_everything_freed_in_the_end() {
    machine.now_ms += 100 * kDayMs;
    for (const auto& [key, versions] : keys_) {
      for (const Object& each : versions) {
        (void)execute(
            ChangeVersion{.bucket = bucket, .key = key, .version = each.version, .legal_hold = LegalHold::off});
        EXPECT_EQ(machine.apply(DeleteBucket{"lake"}).code(), Errc::bucket_not_empty);
        ASSERT_TRUE(machine.apply(DeleteObjects{bucket, {{.key = key, .version = each.version}}}));
      }
    }
    EXPECT_TRUE(machine.apply(DeleteBucket{"lake"}));
    EXPECT_EQ(query::list_freed(machine.state, 0, SIZE_MAX).value().size(), extents_);
    EXPECT_TRUE(machine.state.rows(Family::inline_bodies).empty());
  }

 private:
  std::size_t pick(std::size_t count) { return random_() % count; }
  const std::string& any_key() { return kKeys[pick(kKeys.size())]; }
  Object* current(const std::string& key) {
    auto& versions = keys_[key];
    return versions.empty() || versions.front().delete_marker ? nullptr : &versions.front();
  }
  VersionId any_version(const std::string& key) {
    const auto& versions = keys_[key];
    if (versions.empty() || pick(10) == 0) return pick(2) == 0 ? VersionId{} : VersionId{pick(50), 7};
    const VersionId version = versions[pick(2) == 0 ? 0 : pick(versions.size())].version;
    return parse_version_id(to_string(version)).value();
  }
  Retention any_retention() {
    return {pick(2) == 0 ? RetentionMode::governance : RetentionMode::compliance,
            machine.now_ms + 1 + static_cast<UnixMs>(pick(2 * kDayMs))};
  }
  bool is_retained(const Object& version, bool bypass) const {
    const Retention& retention = version.attributes.retention;
    return retention.until_ms > machine.now_ms && (retention.mode == RetentionMode::compliance || !bypass);
  }

  void add(const std::string& key, Object version, const VersionId& id) {
    EXPECT_EQ(id.is_null(), state_ != State::enabled);
    EXPECT_TRUE(id.is_null() || ids_.insert(to_string(id)).second);
    version.version = id;
    if (has_default_ && !version.delete_marker && version.attributes.retention == Retention{}) {
      version.attributes.retention = {RetentionMode::governance, machine.now_ms + kDayMs};
    }
    auto& versions = keys_[key];
    if (id.is_null()) std::erase_if(versions, [](const Object& each) { return each.version.is_null(); });
    versions.insert(versions.begin(), std::move(version));
  }

  /// An inline body, a new extent that may be degraded, or a copy that shares the bytes of another key.
  PutObject any_put() {
    PutObject put = put_inline(bucket, any_key(), std::string(pick(9), 'x'));
    put.etag = etag(random_());
    const auto source = query::find_object(machine.state, bucket, any_key(), false);
    if (source && pick(3) == 0) {
      put.size_bytes = source->object.size_bytes;
      put.body = {.slices = source->object.slices};
    } else if (pick(2) == 0) {
      put.size_bytes = 1'000;
      put.body = extent_body({lease_, extents_ + 1}, put.size_bytes, 1, pick(4) == 0 ? 1 : 0);
    }
    return put;
  }

  void put() {
    PutObject put = any_put();
    if (pick(6) == 0) put.attributes.retention = any_retention();
    if (pick(6) == 0) put.conditions = pick(2) == 0 ? Conditions{.if_match = "*"} : Conditions{.if_none_match = "*"};
    std::optional<Errc> expected;
    if (!put.conditions.if_match.empty() && current(put.key) == nullptr) expected = Errc::no_such_key;
    if (!put.conditions.if_none_match.empty() && current(put.key) != nullptr) expected = Errc::precondition_failed;
    if (put.attributes.retention != Retention{} && !object_lock_) expected = Errc::invalid_request;
    const auto committed = machine.apply_for<Committed>(put);
    ASSERT_EQ(committed.code(), expected);
    if (!committed) return;
    extents_ += put.body.extents.size();
    add(put.key, {.size_bytes = put.size_bytes, .etag = put.etag, .attributes = put.attributes}, committed->version);
  }

  void complete() {
    Upload upload{.id = gateway(++uploads_), .key = any_key()};
    if (object_lock_ && pick(2) == 0) upload.attributes = {.retention = any_retention(), .legal_hold = LegalHold::on};
    ASSERT_TRUE(machine.apply(CreateUpload{bucket, upload}));
    ASSERT_TRUE(
        machine.apply(PutPart{bucket, upload.key, upload.id, {.number = 1, .size_bytes = 1, .etag = etag(1)}, {"x"}}));
    const CompleteUpload complete{bucket, upload.key, upload.id, {{1, etag(1)}}};
    const Committed first = machine.apply_for<Completed>(complete).value().committed;
    EXPECT_EQ(machine.apply_for<Completed>(complete).value().committed.version, first.version);
    add(upload.key, {.size_bytes = 1, .etag = first.etag, .attributes = upload.attributes}, first.version);
  }

  /// A batch may name one key several times.
  void remove() {
    DeleteObjects batch{.bucket = bucket};
    for (std::size_t left = pick(8) == 0 ? 9 : 1; left > 0; --left) {
      DeleteObject& wanted = batch.keys.emplace_back(DeleteObject{.key = any_key(), .bypass_governance = pick(2) == 0});
      if (pick(2) == 0) wanted.version = any_version(wanted.key);
    }
    const auto all = machine.apply_for<std::vector<Deleted>>(batch).value();
    for (std::size_t i = 0; i < batch.keys.size(); ++i) expect_deleted(batch.keys[i], all.at(i));
  }

  void expect_deleted(const DeleteObject& wanted, const Deleted& deleted) {
    if (!wanted.version && state_ != State::off) {
      ASSERT_TRUE(deleted.marker);
      return add(wanted.key, {.delete_marker = true}, *deleted.marker);
    }
    auto& versions = keys_[wanted.key];
    const auto found = std::ranges::find(versions, wanted.version.value_or(VersionId{}), &Object::version);
    const bool exists = found != versions.end();
    const bool locked =
        exists && (found->attributes.legal_hold == LegalHold::on || is_retained(*found, wanted.bypass_governance));
    EXPECT_EQ(deleted.failure, locked ? std::optional(Errc::object_locked) : std::nullopt);
    EXPECT_EQ(deleted.existed, exists && !locked);
    EXPECT_EQ(deleted.marker.has_value(), exists && found->delete_marker);
    if (exists && !locked) versions.erase(found);
  }

  void rename() {
    const std::string from = any_key(), to = any_key();
    if (from == to) return;
    const auto committed = machine.apply_for<Committed>(RenameObject{bucket, from, to});
    ASSERT_EQ(committed.has_value(), current(from) != nullptr);
    if (!committed) return;
    add(to, {.size_bytes = current(from)->size_bytes, .etag = current(from)->etag}, committed->version);
    if (state_ == State::off) return keys_[from].clear();
    const auto marker = delete_marker_of(query::find_object(machine.state, bucket, from, false).error());
    add(from, {.delete_marker = true}, marker.value());
  }

  void change_lock() {
    ChangeVersion change{.bucket = bucket, .key = any_key(), .bypass_governance = pick(2) == 0};
    change.version = any_version(change.key);
    if (pick(3) != 0) change.retention = pick(4) == 0 ? Retention{} : any_retention();
    if (!change.retention || pick(4) == 0) change.legal_hold = pick(2) == 0 ? LegalHold::on : LegalHold::off;
    const std::optional<Errc> failure = execute(change).code();
    auto& versions = keys_[change.key];
    const auto found = std::ranges::find(versions, *change.version, &Object::version);
    if (!object_lock_ || found == versions.end() || found->delete_marker) {
      const Errc missing = found == versions.end() ? Errc::no_such_version : Errc::method_not_allowed;
      ASSERT_EQ(failure, object_lock_ ? missing : Errc::invalid_request);
      return;
    }
    Attributes& attributes = found->attributes;
    const Retention after = change.retention.value_or(attributes.retention);
    const bool weakens = after.mode != attributes.retention.mode || after.until_ms < attributes.retention.until_ms;
    const bool locked = weakens && is_retained(*found, change.bypass_governance);
    ASSERT_EQ(failure, locked ? std::optional(Errc::object_locked) : std::nullopt);
    if (locked) return;
    attributes.retention = after;
    attributes.legal_hold = change.legal_hold.value_or(attributes.legal_hold);
  }

  void configure() {
    ConfigureVersioning command{.bucket = bucket};
    if (pick(6) == 0) {
      command.object_lock = pick(2) == 0 ? DefaultRetention{} : DefaultRetention{RetentionMode::governance, 1};
    } else {
      command.state = pick(2) == 0 ? State::enabled : State::suspended;
    }
    const bool lock = object_lock_ || command.object_lock;
    const State state = command.state.value_or(state_);
    const bool valid = !lock || state == State::enabled;
    ASSERT_EQ(execute(command).code(), valid ? std::nullopt : std::optional(Errc::invalid_bucket_state));
    if (!valid) return;
    state_ = state;
    object_lock_ = lock;
    if (command.object_lock) has_default_ = command.object_lock->days != 0;
  }

  Lines scan_all() {
    Lines all;
    ScanVersions scan{.bucket = bucket, .limit = static_cast<std::uint32_t>(1 + pick(20))};
    for (bool more = true; more;) {
      const Page<KeyedVersion> page = read(scan).value();
      for (const KeyedVersion& row : page.rows) {
        all.push_back(describe(row.key, row.object, row.latest));
        scan.after = ScanPoint{row.key, row.object.version.sequence};
      }
      more = page.truncated;
    }
    return all;
  }

  void compare_listing(const std::string& prefix, const std::string& delimiter) {
    Lines expected, expected_prefixes, listed, prefixes;
    for (const auto& [key, versions] : keys_) {
      if (!key.starts_with(prefix) || versions.empty()) continue;
      if (const auto end = key.find(delimiter, prefix.size()); !delimiter.empty() && end != std::string::npos) {
        const std::string common = key.substr(0, end + 1);
        if (expected_prefixes.empty() || expected_prefixes.back() != common) expected_prefixes.push_back(common);
        continue;
      }
      for (const Object& each : versions) expected.push_back(listed_part(describe(key, each, &each == &versions[0])));
    }
    ListVersions query{.bucket = bucket, .prefix = prefix, .delimiter = delimiter};
    query.max_keys = static_cast<std::uint32_t>(1 + pick(6));
    for (bool more = true; more;) {
      const VersionPage page = read(query).value();
      for (const VersionEntry& entry : page.entries) {
        const Object object{.etag = entry.object.etag, .version = entry.version, .delete_marker = entry.delete_marker};
        listed.push_back(listed_part(describe(entry.object.key, object, entry.latest)));
      }
      prefixes.insert(prefixes.end(), page.common_prefixes.begin(), page.common_prefixes.end());
      more = page.truncated;
      ASSERT_TRUE(!more || page.entries.size() + page.common_prefixes.size() == query.max_keys);
      query.key_marker = page.next_key;
      query.version_marker = page.next_version ? parse_version_id(to_string(*page.next_version)) : std::nullopt;
    }
    EXPECT_EQ(listed, expected);
    EXPECT_EQ(prefixes, expected_prefixes);
  }

  void compare_reads(const std::string& key) {
    const auto& versions = keys_[key];
    const auto found = query::find_object(machine.state, bucket, key, true);
    ASSERT_EQ(found.has_value(), current(key) != nullptr);
    const auto marker = found ? std::nullopt : delete_marker_of(found.error());
    EXPECT_EQ(marker, found || versions.empty() ? std::nullopt : std::optional(versions.front().version));
    EXPECT_EQ(read(ScanVersions{.bucket = bucket, .prefix = key, .exact = true}).value().rows.size(), versions.size());
    const VersionId id = any_version(key);
    const auto expected = std::ranges::find(versions, id, &Object::version);
    const auto version = read(FindVersion{bucket, key, id, true});
    ASSERT_EQ(version.code(), expected == versions.end() ? std::optional(Errc::no_such_version) : std::nullopt);
    if (!version) return;
    EXPECT_EQ(describe(key, version->object, false), describe(key, *expected, false));
  }

  std::mt19937_64 random_{GetParam()};
  LeaseId lease_;
  std::uint64_t extents_ = 0;
  std::uint8_t uploads_ = 0;
  State state_ = State::off;
  bool object_lock_ = false, has_default_ = false;
  std::map<std::string, std::vector<Object>> keys_;  ///< Newest first.
  std::set<std::string> ids_;
};

TEST_P(VersionsModel, AgreesWithTheReferenceAfterEachCommand) {
  for (int i = 0; i < 400 && !HasFailure(); ++i) {
    SCOPED_TRACE("step " + std::to_string(i));
    step();
    compare();
  }
  expect_everything_freed_in_the_end();
}

INSTANTIATE_TEST_SUITE_P(Seeds, VersionsModel, testing::Range(0U, 20U));

}  // namespace versions_model_test
}  // namespace
}  // namespace firn::metadata
