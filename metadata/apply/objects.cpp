#include <algorithm>

#include "apply/context.h"
#include "apply/extents.h"
#include "rows/record.h"

namespace firn::metadata {
namespace {

Result<> check_form(const PutObject& put) {
  std::uint8_t storage_class = 0;
  if (!valid_etag(put.etag)) return error(Errc::invalid_argument, "entity tag " + put.etag);
  if (!storage_class_number(put.attributes.storage_class, storage_class)) return Errc::invalid_storage_class;
  return {};
}

Holder holder_of(const Object& object) { return {keys::HolderKind::object, object.order}; }

/// Removes the object from its key: record, holders and usage. Changes nothing if the object is pinned.
Result<> remove_current(Context& context, BucketId bucket, std::string_view key, const Object& object) {
  TRY(check_unpinned(context, bucket, key));
  TRY(release(context, holder_of(object), object.slices));
  context.state.erase(Family::current, keys::object(bucket, key));
  return change_usage(context, bucket, {.objects = -1, .bytes = -static_cast<std::int64_t>(object.size_bytes)});
}

/// From so many keys on it is looked ahead, a few in each read. An object of many extents does so for its own.
constexpr std::size_t kKeysAhead = 8;
constexpr std::size_t kKeysOfRead = 2;
constexpr std::size_t kSlicesAhead = 16;

/// Removes the objects from a state of its own, which is forgotten: what `apply` is about to read is in memory then.
/// Objects that nobody has asked for in years lie on drives, each in a place of its own.
void read_ahead(const Context& context, const DeleteObjects& remove) {
  if (remove.keys.size() < kKeysAhead) return;
  std::vector<Reader::Read> reads;
  for (std::size_t first = 0; first < remove.keys.size(); first += kKeysOfRead) {
    reads.emplace_back([&context, &remove, first](const Reader& state) {
      Transaction forgotten(state);
      Progress progress{.feature_level = context.progress.feature_level};
      Outcome outcome;
      Context aside{.state = forgotten,
                    .progress = progress,
                    .sets = context.sets,
                    .outcome = outcome,
                    .order = context.order,
                    .now_ms = context.now_ms};
      for (std::size_t i = first; i < std::min(first + kKeysOfRead, remove.keys.size()); ++i) {
        const std::string& key = remove.keys[i].key;
        const auto current = load_object(aside, remove.bucket, key);
        const bool few = current && *current && (*current)->slices.size() < kSlicesAhead;
        if (few) (void)remove_current(aside, remove.bucket, key, **current);
      }
    });
  }
  context.state.read_ahead(reads);
}

}  // namespace

Result<std::optional<Object>> load_object(const Context& context, BucketId bucket, std::string_view key) {
  const std::string row = keys::object(bucket, key);
  std::string value;
  TRY_LET(const bool found, context.state.get(Family::current, row, value));
  if (!found) return std::optional<Object>();
  TRY_LET(Object object, decode_record(Family::current, row, value));
  return std::optional<Object>(std::move(object));
}

Result<> put_current(Context& context, BucketId bucket, std::string_view key, const Object& object,
                     const std::optional<Object>& replaced) {
  if (replaced) TRY(check_unpinned(context, bucket, key));
  TRY(hold(context, holder_of(object), object.slices));
  UsageChange change{.objects = 1, .bytes = static_cast<std::int64_t>(object.size_bytes)};
  if (replaced) {
    TRY(release(context, holder_of(*replaced), replaced->slices));
    change.objects -= 1;
    change.bytes -= static_cast<std::int64_t>(replaced->size_bytes);
  }
  const std::string row = keys::object(bucket, key);
  context.state.put(Family::current, row, encode_record(Family::current, row, object));
  return change_usage(context, bucket, change);
}

Answer apply(Context& context, PutObject&& put) {
  TRY(expect_bucket(context, put.bucket));
  TRY_LET(const std::optional<Object> current, load_object(context, put.bucket, put.key));
  TRY(check_conditions(put.conditions, current ? &*current : nullptr));
  TRY(check_form(put));
  TRY_LET(std::vector<Slice> slices, take_body(context, std::move(put.body), put.size_bytes));
  const Object object{.order = context.order,
                      .size_bytes = put.size_bytes,
                      .modified_ms = context.now_ms,
                      .etag = std::move(put.etag),
                      .checksum = std::move(put.checksum),
                      .attributes = std::move(put.attributes),
                      .parts = std::move(put.parts),
                      .slices = std::move(slices)};
  TRY(put_current(context, put.bucket, put.key, object, current));
  return AnswerValue(Committed{object.order, object.modified_ms, object.etag});
}

/// Slices that one deletion lets go before it leaves the other keys to the next: two objects of the most parts.
constexpr std::size_t kReleasedSlicesMax = 20'000;

/// Answers for the first keys only when they had so much to let go that the rest would make too large a batch.
Answer apply(Context& context, DeleteObjects&& remove) {
  TRY(expect_bucket(context, remove.bucket));
  read_ahead(context, remove);
  std::vector<Deleted> all;
  all.reserve(remove.keys.size());
  std::size_t released = 0;
  for (const DeleteObject& wanted : remove.keys) {
    if (released >= kReleasedSlicesMax) break;
    TRY_LET(const std::optional<Object> current, load_object(context, remove.bucket, wanted.key));
    Deleted& deleted = all.emplace_back();
    const Result<> allowed = check_conditions({.if_match = wanted.conditions.if_match}, current ? &*current : nullptr);
    deleted.failure = allowed.code();
    if (!allowed || !current) continue;
    const Result<> removed = remove_current(context, remove.bucket, wanted.key, *current);
    if (removed.code() == Errc::object_pinned || removed.code() == Errc::table_unsettled) {
      deleted = {.failure = removed.code(), .message = removed.error().message};
      continue;
    }
    TRY(removed);
    deleted.existed = true;
    released += current->slices.size();
  }
  return AnswerValue(std::move(all));
}

Answer apply(Context& context, RenameObject&& rename) {
  TRY(expect_bucket(context, rename.bucket));
  if (rename.source_key == rename.key) return error(Errc::invalid_request, "source and destination keys are the same");
  TRY_LET(const std::optional<Object> source, load_object(context, rename.bucket, rename.source_key));
  if (!source) return error(Errc::no_such_key);
  TRY(check_conditions(rename.source_conditions, &*source));
  TRY_LET(const std::optional<Object> current, load_object(context, rename.bucket, rename.key));
  TRY(check_conditions(rename.conditions, current ? &*current : nullptr));
  Object object = *source;
  object.order = context.order;
  TRY(put_current(context, rename.bucket, rename.key, object, current));
  TRY(remove_current(context, rename.bucket, rename.source_key, *source));
  return AnswerValue(Committed{object.order, object.modified_ms, object.etag});
}

Answer apply(Context& context, PutTags&& tags) {
  TRY(expect_bucket(context, tags.bucket));
  TRY_LET(std::optional<Object> object, load_object(context, tags.bucket, tags.key));
  if (!object) return error(Errc::no_such_key);
  object->attributes.tags = std::move(tags.tags);
  const std::string row = keys::object(tags.bucket, tags.key);
  context.state.put(Family::current, row, encode_record(Family::current, row, *object));
  return AnswerValue(Unit{});
}

}  // namespace firn::metadata
