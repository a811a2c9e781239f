#include "warehouse_files.h"

#include <fmt/format.h>

#include "firn/base/retry.h"
#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/iceberg/read_object.h"
#include "firn/iceberg/s3_path.h"
#include "firn/objects/names.h"

namespace firn::iceberg {
namespace {

/// Each may hold an Avro block of 64 MiB in two forms. Ordinary blocks have 64 KiB.
constexpr unsigned kOpenAvroFilesMax = 8;
constexpr std::chrono::milliseconds kAdmissionPause{2};
constexpr int kOpenAttemptsMax = 3;
constexpr std::size_t kOtherBucketFoldersMax = 1000;

bool is_valid_key(std::string_view key) { return !key.empty() && key.size() <= objects::kKeyBytesMax; }

/// Names the file if the error is that it does not exist or is too large.
Error name_file(Error failure, std::string_view key) {
  if (failure.code == Errc::no_such_key) {
    return client_error(Errc::missing_table_file, fmt::format("The table file {} does not exist.", key));
  }
  if (failure.code == Errc::entity_too_large) {
    return client_error(Errc::invalid_argument, fmt::format("The table file {} is too large.", key));
  }
  return failure;
}

Error malformed(const Error& failure, std::string_view key) {
  if (failure.code == Errc::internal) return failure;
  return client_error(Errc::invalid_argument, fmt::format("Cannot read {}: {}.", key, failure.message));
}

/// Turns the chunks of a manifest list or manifest into batches of keys.
class KeyDecoder {
 public:
  using Kind = WarehouseFiles::Kind;

  KeyDecoder(Kind kind, const WarehouseFiles& files) : kind_(kind), files_(files) {
    if (kind == Kind::manifest_list) {
      list_.emplace(Projection::scalars);
    } else {
      const bool needs_all = kind == Kind::delete_targets || kind == Kind::partitions;
      manifest_.emplace(ManifestFile{}, needs_all ? Projection::all : Projection::scalars);
    }
  }

  /// Takes `chunk` and decodes a bounded number of records. True if more input is needed.
  Result<bool> decode(std::string_view chunk) {
    list_ ? list_->feed(chunk) : manifest_->feed(chunk);
    for (std::size_t count = 0; count < metadata::kPinFilesMax; ++count) {
      TRY_LET(const bool decoded, list_ ? next_manifest() : next_entry());
      if (!decoded) return true;
    }
    return false;
  }
  std::vector<NamedFile> take() { return std::exchange(batch_, {}); }
  Result<> finish() const { return list_ ? list_->finish() : manifest_->finish(); }

 private:
  Result<bool> next_manifest() {
    TRY_LET(const auto manifest, list_->next());
    if (!manifest) return false;
    files_.note_if_in_other_bucket(manifest->path);
    TRY(add(manifest->path, {.encrypted = manifest->key_metadata && !manifest->key_metadata->empty(),
                             .partition_spec_id = manifest->partition_spec_id,
                             .lists_data = manifest->content == ManifestContent::data,
                             .has_deleted_entries = manifest->deleted_files != 0,
                             .added_snapshot_id = manifest->added_snapshot_id}));
    return true;
  }

  Result<bool> next_entry() {
    TRY_LET(const auto entry, manifest_->next());
    if (!entry) return false;
    const bool added = entry->status == EntryStatus::added;
    if (added || (entry->live() && files_.notes_existing())) files_.note_if_in_other_bucket(entry->file.path);
    const bool deletes = added && entry->file.content == FileContent::position_deletes;
    if (kind_ == Kind::delete_targets) {
      if (const auto target = stated_delete_target(entry->file); deletes && target) TRY(add(*target, {}));
    } else if (entry->live() == (kind_ != Kind::removed_files)) {
      TRY(add(entry->file.path, {.adds_position_deletes = deletes,
                                 .adds_data = added && entry->file.content == FileContent::data,
                                 .sequence_number = entry->sequence_number,
                                 .partition = entry->file.partition}));
    }
    return true;
  }

  Result<> add(std::string_view path, NamedFile file) {
    const auto key = files_.key_of(path);
    if (!key) return Unit{};
    if (!is_valid_key(*key)) return client_error(Errc::corrupt, "it names an empty or overlong key");
    file.key = *key;
    batch_.push_back(std::move(file));
    return Unit{};
  }

  Kind kind_;
  const WarehouseFiles& files_;
  std::optional<ManifestListReader> list_;
  std::optional<ManifestReader> manifest_;
  std::vector<NamedFile> batch_;
};

struct CloseAvroFile {
  void operator()(PinContext* context) const { --context->open_avro_files; }
};
using AvroFileSlot = std::unique_ptr<PinContext, CloseAvroFile>;

Task<AvroFileSlot> admit(PinContext& context) {
  while (true) {
    CO_TRY(context.check_running());
    const bool admitted = ++context.open_avro_files <= kOpenAvroFilesMax;
    AvroFileSlot slot(&context);
    if (admitted) co_return slot;
    slot.reset();
    CO_TRY(co_await try_sleep(kAdmissionPause));
  }
}

}  // namespace

Result<> PinContext::check_running() const {
  if (stopping) return error(Errc::cancelled, "the node is stopping");
  return Unit{};
}

Task<OpenObject> open_object(objects::Store& store, BucketId bucket, std::string_view key,
                             std::optional<ByteRange> range, metadata::ReadToken token) {
  if (!is_valid_key(key)) co_return Errc::no_such_key;
  for (Retry retry(kOpenAttemptsMax);;) {
    CO_TRY_LET(metadata::FoundObject found,
               co_await store.find_version(bucket, key, {}, true, std::exchange(token, {})));
    OpenObject object{std::make_unique<metadata::FoundObject>(std::move(found))};
    const std::uint64_t size = object.found->object.size_bytes;
    const std::uint64_t offset = range ? std::min(range->offset, size) : 0;
    const std::uint64_t length = range ? std::min(range->length, size - offset) : size;
    CO_TRY_LET(object.reader, store.read(*object.found, {offset, length}));
    const Result<> prepared = co_await object.reader->prepare();
    if (prepared) co_return object;
    if (!retry.again_on(prepared, Errc::not_found)) co_return prepared.error();
  }
}

TableRoots roots_of(const TableMetadata& table) {
  return {table.snapshots(), table.statistics_files(), table.previous_metadata_files()};
}

bool is_damage(const Error& failure) {
  return failure.code == Errc::missing_table_file || failure.code == Errc::invalid_argument;
}

Task<WarehouseFiles> WarehouseFiles::of_table(PinContext& context, const metadata::Table& table) {
  const auto path = parse_s3_path(table.pointer.metadata_location);
  if (path) {
    auto bucket = co_await context.store.find_bucket(path->bucket);
    if (bucket && bucket->id == table.bucket) co_return WarehouseFiles(context, *std::move(bucket));
    if (!bucket && bucket.code() != Errc::no_such_bucket) co_return bucket.error();
  }
  co_return client_error(Errc::invalid_argument, "The table's metadata file is outside its warehouse.");
}

std::optional<std::string_view> WarehouseFiles::key_of(std::string_view path) const {
  return key_in(bucket_.name, path);
}

void WarehouseFiles::note_if_in_other_bucket(std::string_view path) const {
  if (!other_buckets_ || other_buckets_->size() >= kOtherBucketFoldersMax) return;
  const auto parsed = parse_s3_path(path);
  if (!parsed || parsed->bucket == bucket_.name || !is_valid_key(parsed->key)) return;
  if (path.size() > 2 * objects::kKeyBytesMax) return;
  other_buckets_->try_emplace(std::string(path.substr(0, path.rfind('/'))), path);
}

Task<TableRoots> WarehouseFiles::read_roots(std::string_view metadata_path) const {
  const std::string key(key_of(metadata_path).value_or(""));
  const auto bytes = co_await read_object(context_.store, bucket_.id, key, kMetadataBytesMax);
  if (!bytes) co_return name_file(bytes.error(), key);
  const std::function<Result<TableRoots>()> parse = [&]() -> Result<TableRoots> {
    const auto table = TableMetadata::parse(*bytes);
    if (!table) return malformed(table.error(), key);
    return roots_of(*table);
  };
  co_return co_await run_blocking(context_.runtime, parse);
}

Task<VersionOrder> WarehouseFiles::read(Kind kind, const std::string& key, const Batch& batch) const {
  CO_TRY_LET(const AvroFileSlot slot, co_await admit(context_));
  const auto object = co_await open_object(context_.store, bucket_.id, key, {}, token_);
  if (!object) co_return name_file(object.error(), key);
  KeyDecoder decoder(kind, *this);
  std::string_view chunk;
  const std::function<Result<bool>()> decode = [&] { return decoder.decode(std::exchange(chunk, {})); };
  for (bool needs_input = true;;) {
    CO_TRY(context_.check_running());
    if (needs_input) {
      CO_TRY_LET(const ByteView run, co_await object->reader->next());
      if (run.empty()) break;
      chunk = as_text(run);
    }
    const Result<bool> decoded = co_await run_blocking(context_.runtime, decode);
    if (!decoded) co_return malformed(decoded.error(), key);
    needs_input = *decoded;
    std::vector<NamedFile> named = decoder.take();
    if (!named.empty()) CO_TRY(co_await batch(std::move(named)));
  }
  if (const Result<> complete = decoder.finish(); !complete) co_return malformed(complete.error(), key);
  co_return object->found->object.order;
}

}  // namespace firn::iceberg
