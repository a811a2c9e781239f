#include "src/guarded_write.h"

namespace firn::objects {
namespace {

/// Below the read timeouts of the common SDKs, so that a client sees the 503 and retries.
constexpr std::chrono::seconds kReleaseWaitMax{20};

PinReleaser::Wait begin_wait(BucketId bucket) {
  const auto now = std::chrono::steady_clock::now();
  return {.bucket = bucket, .since = now, .deadline = now + kReleaseWaitMax};
}

std::vector<std::string> keys_of(const metadata::PutObject& put) { return {put.key}; }
std::vector<std::string> keys_of(const metadata::CompleteUpload& complete) { return {complete.key}; }
std::vector<std::string> keys_of(const metadata::RenameObject& rename) { return {rename.source_key, rename.key}; }

template <class Response, class Command>
Task<Response> write(GuardedWrite to, Task<Response> (metadata::Client::*send)(Command), Command command) {
  Result<Response> result = co_await (to.metadata.*send)(command);
  if (result.code() != Errc::table_unsettled) co_return result;
  PinReleaser::Wait wait = begin_wait(command.bucket);
  wait.keys = keys_of(command);
  for (bool conclusive = false; !conclusive;) {
    CO_TRY_LET(conclusive, co_await to.releaser->await_release(wait));
    result = co_await (to.metadata.*send)(command);
    if (result.code() != Errc::table_unsettled) co_return result;
  }
  Error pinned = std::move(result).error();
  pinned.code = Errc::object_pinned;
  co_return pinned;
}

Task<std::vector<metadata::Deleted>> remove_all(GuardedWrite to, BucketId bucket,
                                                std::vector<metadata::DeleteObject> keys) {
  CO_TRY_LET(std::vector<metadata::Deleted> results, co_await to.metadata.delete_objects(bucket, keys));
  PinReleaser::Wait wait = begin_wait(bucket);
  for (bool conclusive = false;;) {
    std::vector<std::size_t> positions;
    std::vector<metadata::DeleteObject> again;
    wait.keys.clear();
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (results[i].failure != Errc::table_unsettled) continue;
      if (conclusive) results[i].failure = Errc::object_pinned;
      positions.push_back(i);
      again.push_back(keys[i]);
      wait.keys.push_back(keys[i].key);
    }
    if (conclusive || again.empty()) co_return results;
    CO_TRY_LET(conclusive, co_await to.releaser->await_release(wait));
    again.front().cause = keys.front().cause;
    CO_TRY_LET(auto repeated, co_await to.metadata.delete_objects(bucket, std::move(again)));
    for (std::size_t i = 0; i < positions.size(); ++i) results[positions[i]] = std::move(repeated[i]);
  }
}

}  // namespace

Task<metadata::Committed> GuardedWrite::put(metadata::PutObject put) const {
  if (!releaser) return metadata.put_object(std::move(put));
  return write(*this, &metadata::Client::put_object, std::move(put));
}

Task<metadata::Committed> GuardedWrite::rename(metadata::RenameObject rename) const {
  if (!releaser) return metadata.rename_object(std::move(rename));
  return write(*this, &metadata::Client::rename_object, std::move(rename));
}

Task<metadata::Completed> GuardedWrite::complete(metadata::CompleteUpload complete) const {
  if (!releaser) return metadata.complete_upload(std::move(complete));
  return write(*this, &metadata::Client::complete_upload, std::move(complete));
}

Task<std::vector<metadata::Deleted>> GuardedWrite::remove(BucketId bucket,
                                                          std::vector<metadata::DeleteObject> keys) const {
  if (!releaser) return metadata.delete_objects(bucket, std::move(keys));
  return remove_all(*this, bucket, std::move(keys));
}

}  // namespace firn::objects
