#include "s3/request_buckets.h"

#include <utility>

#include "firn/objects/store.h"

namespace firn::gateway {
namespace {

bool is_loaded(const KnownBucket& bucket) { return !bucket.found || bucket.settings || bucket.failure; }

void set_settings(KnownBucket& bucket, objects::BucketSettingsPtr settings) {
  bucket.settings = std::move(settings);
  auto parsed = bucket_access(*bucket.settings, bucket.name);
  if (parsed) {
    bucket.access = *parsed;
  } else {
    bucket.failure = std::move(parsed).error();
  }
}

}  // namespace

metadata::RequestClient& RequestBuckets::client() {
  return client_ ? *client_ : client_.emplace(request_.store->metadata());
}

KnownBucket& RequestBuckets::note(std::string_view name, Result<metadata::Bucket> found, metadata::ReadToken token) {
  KnownBucket& bucket = std::exchange(has_first_bucket_, true) ? other_buckets_[std::string(name)] : first_bucket_;
  bucket.name.assign(name);
  bucket.access = nullptr;
  bucket.failure.reset();
  client().add(token);
  bucket.expirations = client().expirations();
  if (found || found.code() == Errc::no_such_bucket || found.code() == Errc::replica_not_ready) {
    credentials_.note_barrier(Unit{});
  } else {
    bucket.failure = found.error();
    credentials_.note_barrier(found.error());
  }
  bucket.found = std::move(found);
  return bucket;
}

KnownBucket* RequestBuckets::find_noted(std::string_view name) {
  if (has_first_bucket_ && first_bucket_.name == name) return &first_bucket_;
  const auto other = other_buckets_.find(name);
  return other == other_buckets_.end() ? nullptr : &other->second;
}

const KnownBucket* RequestBuckets::loaded(std::string_view name) const {
  const KnownBucket* bucket = &first_bucket_;
  if (!has_first_bucket_ || first_bucket_.name != name) {
    const auto other = other_buckets_.find(name);
    if (other == other_buckets_.end()) return nullptr;
    bucket = &other->second;
  }
  return is_loaded(*bucket) ? bucket : nullptr;
}

const KnownBucket* RequestBuckets::known(std::string_view name) {
  KnownBucket* const bucket = find_noted(name);
  if (bucket == nullptr || is_loaded(*bucket)) return bucket;
  objects::BucketSettingsPtr cached = request_.store->settings().cached(bucket->found->id, client().token());
  if (!cached) return nullptr;
  set_settings(*bucket, std::move(cached));
  return bucket;
}

boost::asio::awaitable<const KnownBucket*> RequestBuckets::load(std::string_view name) {
  KnownBucket* bucket = find_noted(name);
  if (bucket == nullptr) {
    metadata::ReadToken other_token;
    metadata::ReadToken& token = has_first_bucket_ ? other_token : read_token_;
    Result<metadata::Bucket> found = co_await request_.store->find_bucket(name, &token);
    bucket = &note(name, std::move(found), token);
  }
  if (is_loaded(*bucket)) co_return bucket;
  auto settings = co_await request_.store->settings().read(bucket->found->id, client().token());
  if (settings) {
    set_settings(*bucket, *std::move(settings));
  } else if (settings.code() == Errc::no_such_bucket) {
    bucket->found = settings.error();
  } else {
    bucket->failure = settings.error();
  }
  co_return bucket;
}

void RequestBuckets::clear() {
  read_token_ = {};
  client_.reset();
  has_first_bucket_ = false;
  first_bucket_.settings.reset();
  other_buckets_.clear();
}

}  // namespace firn::gateway
