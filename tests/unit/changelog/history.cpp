#include "history.h"

#include "changes/change_hash.h"
#include "changes/change_rows.h"
#include "firn/base/digest.h"
#include "rows/keys.h"
#include "typed/table.h"

namespace firn::metadata {
namespace {

std::string describe(bool marker, const std::string& etag, std::uint64_t size_bytes, std::uint64_t record_hash) {
  return (marker ? "marker" : etag) + " " + std::to_string(size_bytes) + " " + std::to_string(record_hash);
}

std::string describe(const Object& version) {
  return describe(version.delete_marker, version.etag, version.size_bytes, hash_record(version));
}

/// Whether a version comes before `point` in the order of a scan.
bool is_before(const std::string& key, std::uint64_t sequence, const ScanPoint& point) {
  return key != point.key ? key < point.key : sequence >= point.below_sequence.value_or(0);
}

}  // namespace

Task<TypedResponse> MachineClient::execute_typed(TypedRequest request) {
  if (before) CO_TRY(before(request.value));
  co_return machine_.apply_for<TypedResponse>(encode_typed(request.value));
}

Task<TypedResponse> MachineClient::read_typed(TypedRequest query) {
  if (before) CO_TRY(before(query.value));
  co_return run_typed(machine_.state, query.value);
}

History::History() {
  EXPECT_TRUE(machine.apply(PutClusterMap{six_drives(1, 1)}));
  lease_ = machine.apply_for<LeaseId>(RegisterGateway{gateway(1)}).value();
  bucket = machine.make_bucket("lake");
}

Result<TypedResponse> History::execute_any(const std::any& command) {
  return machine.apply_for<TypedResponse>(encode_typed(command));
}

Result<TypedResponse> History::read_any(const std::any& query) const { return run_typed(machine.state, query); }

void History::new_bucket() { bucket = machine.make_bucket("lake" + std::to_string(++counter_)); }

void History::set_versioning(Versioning::State state) {
  ASSERT_TRUE(execute(ConfigureVersioning{.bucket = bucket, .state = state}));
}

void History::put(const std::string& key, const std::string& body) {
  ASSERT_TRUE(machine.apply(put_inline(bucket, key, body)));
}

ExtentId History::put_large(const std::string& key, std::uint64_t bytes) {
  const ExtentId extent{lease_, ++counter_};
  EXPECT_TRUE(machine.apply(put_extent(bucket, key, extent, bytes)));
  return extent;
}

void History::remove(const std::string& key, std::optional<VersionId> version) {
  ASSERT_TRUE(machine.apply(DeleteObjects{bucket, {{.key = key, .version = version}}}));
}

bool History::change_at_random(int keys) {
  const auto any_key = [&] { return "k" + std::to_string(random() % static_cast<unsigned>(keys)); };
  const std::string key = any_key(), other = any_key(), unique = std::to_string(++counter_);
  ++machine.now_ms;
  PutObject put = put_inline(bucket, key, unique);
  switch (random() % 11) {
    case 0:
      put.conditions.if_none_match = "*";
      break;
    case 1:
      put = put_extent(bucket, key, {lease_, counter_}, 1 << 20);
      break;
    case 2: {
      const auto source = query::find_object(machine.state, bucket, other, false);
      if (!source) break;
      put.size_bytes = source->object.size_bytes;
      put.etag = source->object.etag;
      put.body = {.slices = source->object.slices};
      break;
    }
    case 3:
      return machine.apply(DeleteObjects{bucket, {{.key = key}, {.key = other, .conditions = {.if_match = "0"}}}})
          .has_value();
    case 4:
      return machine.apply(RenameObject{.bucket = bucket, .source_key = other, .key = key}).has_value();
    case 5:
      return machine.apply(PutTags{bucket, key, {{"tag", unique}}}).has_value();
    case 6:
    case 7:
      return change_version_at_random(key);
    case 8:
      return upload(key);
    default:
      break;
  }
  return machine.apply(std::move(put)).has_value();
}

bool History::change_version_at_random(const std::string& key) {
  const auto found = read(ScanVersions{.bucket = bucket, .prefix = key, .exact = true}).value().rows;
  const VersionId version = found.empty() ? VersionId{} : found[random() % found.size()].object.version;
  if (random() % 3 != 0) return machine.apply(DeleteObjects{bucket, {{.key = key, .version = version}}}).has_value();
  const NameValues tags{{"tag", std::to_string(++counter_)}};
  return execute(ChangeVersion{.bucket = bucket, .key = key, .version = version, .sets_tags = true, .tags = tags})
      .has_value();
}

bool History::upload(const std::string& key) {
  Upload created{.key = key};
  std::memcpy(created.id.bytes.data(), &++counter_, sizeof counter_);
  const Uuid id = machine.apply_for<Upload>(CreateUpload{bucket, created}).value().id;
  const Part part{.number = 1, .size_bytes = 1 << 20, .etag = etag(counter_)};
  EXPECT_TRUE(machine.apply(PutPart{bucket, key, id, part, extent_body({lease_, counter_}, part.size_bytes)}));
  return machine.apply(CompleteUpload{.bucket = bucket, .key = key, .upload = id, .parts = {{1, part.etag}}})
      .has_value();
}

void History::change_consumer(const ConsumerChange& change) {
  ASSERT_TRUE(execute(ChangeConsumers{.bucket = bucket, .consumers = {change}}));
}

Consumer History::add(const std::string& name, bool holds_bytes, bool scan) {
  change_consumer({.name = name, .scan = scan, .holds_bytes = holds_bytes});
  return status(name).consumer;
}

ConsumerStatus History::status(const std::string& name) {
  return read(ListConsumers{.scope = bucket, .name_prefix = name}).value().rows.at(0);
}

Result<Consumer> History::advance(const std::string& name, Position cursor) {
  Consumer consumer = status(name).consumer;
  consumer.cursor = cursor;
  return execute(AdvanceConsumer{bucket, consumer});
}

void History::catch_up(const std::string& name) { ASSERT_TRUE(advance(name, status(name).head)); }

ChangeLogStatus History::trim(std::uint64_t lose_below) {
  ChangeLogStatus left{.trimmable = true};
  while (left.trimmable) left = execute(TrimChanges{.bucket = bucket, .lose_below = lose_below}).value().status;
  return left;
}

std::vector<Change> History::changes_after(std::uint64_t sequence) {
  std::vector<Change> all;
  while (true) {
    const ChangePage page = read(ReadChanges{.bucket = bucket, .after = sequence + all.size()}).value();
    if (page.changes.empty()) return all;
    all.insert(all.end(), page.changes.begin(), page.changes.end());
  }
}

std::vector<KeyedVersion> History::versions() {
  const auto page = read(ScanVersions{.bucket = bucket}).value();
  EXPECT_FALSE(page.truncated);
  return page.rows;
}

Contents History::contents() {
  Contents all;
  for (const KeyedVersion& each : versions()) all[{each.key, each.object.version.nonce}] = describe(each.object);
  return all;
}

bool History::is_freed(const ExtentId& extent) const {
  return machine.state.rows(Family::extents).contains(keys::freed_extent(extent));
}

std::size_t History::log_rows() const {
  std::size_t count = 0;
  for (const ScopedRows& rows : {kLogHeadRows, kConsumerRows, kBusyLogRows, kChangeRows, kHeldRows}) {
    for (const auto& row : machine.state.rows(rows.family)) count += row.first.front() == rows.letter ? 1 : 0;
  }
  return count;
}

Task<> Mirror::apply_changes(std::span<const Change> changes) {
  if (while_busy) while_busy();
  for (const Change& change : changes) apply(change);
  co_return Unit{};
}

void Mirror::apply(const Change& change) {
  using enum Change::Kind;
  if (change.kind >= upload_created) return;
  const Contents::key_type id{change.key, change.version.nonce};
  const std::string description = describe(change.delete_marker, change.etag, change.size_bytes, change.record_hash);
  const bool creates = change.kind <= marker_added;
  const auto found = contents.find(id);
  if (strict) {
    EXPECT_TRUE(creates || found != contents.end()) << "change " << change.position.sequence << " came too early";
    EXPECT_TRUE(found == contents.end() || found->second != description)
        << "change " << change.position.sequence << " came twice";
  }
  if (change.kind == version_removed) {
    contents.erase(id);
    return;
  }
  store(change.key, change.version, description);
  if (reads_bytes) check_bytes(change.record.value());
}

Task<> Mirror::apply_page(const ScanPage& page) {
  if (while_busy) while_busy();
  page_positions.push_back(page.position);
  const auto& rows = page.versions.rows;
  const auto replaced = std::erase_if(contents, [&](const auto& entry) {
    const std::string& key = entry.first.first;
    const std::uint64_t sequence = sequences_.at(entry.first);
    if (page.after && is_before(key, sequence, *page.after)) return false;
    return !page.versions.truncated || is_before(key, sequence, {rows.back().key, rows.back().object.version.sequence});
  });
  EXPECT_TRUE(!strict || replaced == 0) << "a change beyond the scan was passed on";
  for (const KeyedVersion& each : rows) {
    store(each.key, each.object.version, describe(each.object));
    if (reads_bytes) check_bytes(each.object);
  }
  co_return Unit{};
}

void Mirror::store(const std::string& key, const VersionId& version, std::string description) {
  contents[{key, version.nonce}] = std::move(description);
  sequences_[{key, version.nonce}] = version.sequence;
}

void Mirror::check_bytes(const Object& record) {
  const auto found = history_.read(FindHeldBytes{history_.bucket, record});
  ASSERT_TRUE(found) << found.error().detail;
  for (const Slice& slice : record.slices) EXPECT_FALSE(history_.is_freed(slice.extent));
  for (const SharedBytes& body : found->inline_bodies) EXPECT_EQ(to_hex(md5(body.bytes)), record.etag);
}

}  // namespace firn::metadata
