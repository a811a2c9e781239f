#include "typed_state.h"

#include "apply/entries.h"

namespace firn::metadata {

void TypedState::set(std::uint32_t feature_level, UnixMs now_ms) {
  now_ms_ = now_ms;
  Progress progress = load_progress(state_).value();
  progress.feature_level = feature_level;
  Transaction changes(state_);
  store_progress(changes, progress);
  state_.commit(changes);
}

Answer TypedState::apply(Operation operation) {
  TRY_LET(Applier applier, Applier::open(state_));
  const std::string entry = encode_command({.feature_level = 1, .time_ms = now_ms_, .operation = std::move(operation)});
  Transaction changes(state_);
  TRY_LET(Outcome outcome, applier.apply(applier.progress().applied_index + 1, entry, changes));
  state_.commit(changes);
  return std::move(outcome.answer);
}

Result<TypedResponse> TypedState::execute(const std::any& command) {
  TRY_LET(AnswerValue value, apply(encode_typed(command)));
  return std::get<TypedResponse>(std::move(value));
}

Result<> TypedState::create_bucket(const Bucket& bucket, std::vector<InitialEntry> entries) {
  Operation operation = CreateBucket{bucket.name, bucket.location, bucket.id};
  if (!entries.empty()) {
    operation = encode_typed(CreateBucketWithEntries{bucket.name, bucket.location, bucket.id, std::move(entries)});
  }
  TRY(apply(std::move(operation)));
  return {};
}

Result<> TypedState::delete_bucket(const Bucket& bucket) {
  TRY(apply(DeleteBucket{bucket.name, bucket.id}));
  return {};
}

}  // namespace firn::metadata
