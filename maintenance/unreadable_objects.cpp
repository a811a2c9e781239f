#include "firn/maintenance/unreadable_objects.h"

#include <algorithm>
#include <utility>

#include "firn/base/gather.h"

namespace firn::server {
namespace {

/// Their reads share a question to the node that leads, and are few enough to be in no client's way.
constexpr std::uint32_t kObjectsAtOnce = 64;
constexpr std::size_t kBucketsAtOnce = 1'000;

/// Of a hundred thousand objects with names of usual length. Results of jobs stay in memory, and travel as one answer.
constexpr std::size_t kNamesBytesMax = 8 << 20;

using Extents = std::vector<ExtentId>;  // In order.

Task<bool> lies_in(metadata::Client& metadata, BucketId bucket, std::string key, const Extents& extents) {
  const auto found = co_await metadata.find_object(bucket, key, false);
  if (found.code() == Errc::no_such_key) co_return false;  // Deleted since it was listed.
  if (!found) co_return found.error();
  co_return std::ranges::any_of(found->object.slices, [&extents](const metadata::Slice& slice) {
    return std::ranges::binary_search(extents, slice.extent);
  });
}

class Search {
 public:
  Search(Runtime& runtime, metadata::Client& metadata, Extents extents, std::function<bool()> closing)
      : runtime_(runtime), metadata_(metadata), extents_(std::move(extents)), closing_(std::move(closing)) {}

  Task<UnreadableObjects> run() {
    std::string after;
    for (bool more = true; more;) {
      CO_TRY_LET(const auto buckets, co_await metadata_.list_buckets(after, std::string(), kBucketsAtOnce));
      for (const auto& bucket : buckets) {
        CO_TRY(co_await search(bucket));
        after = bucket.name;
      }
      more = buckets.size() == kBucketsAtOnce;
    }
    co_return std::move(found_);
  }

 private:
  Task<> search(const metadata::Bucket& bucket) {
    std::string after;
    for (bool more = true; more;) {
      if (closing_()) co_return error(Errc::cancelled, "stopping");
      metadata::ListQuery query;
      query.bucket = bucket.id;
      query.start_after = after;
      query.max_keys = kObjectsAtOnce;
      CO_TRY_LET(const auto page, co_await metadata_.list_objects(std::move(query)));
      std::vector<Task<bool>> tasks;
      for (const auto& entry : page.entries) tasks.push_back(lies_in(metadata_, bucket.id, entry.key, extents_));
      const auto unreadable = co_await gather(runtime_, std::move(tasks));
      for (std::size_t i = 0; i < unreadable.size(); ++i) {
        if (!unreadable[i]) co_return unreadable[i].error();
        if (*unreadable[i]) note(bucket.name + "/" + page.entries[i].key);
      }
      after = page.next;
      more = page.truncated;
    }
    co_return Unit{};
  }

  void note(std::string name) {
    ++found_.count;
    names_bytes_ += name.size();
    if (names_bytes_ <= kNamesBytesMax) found_.names.push_back(std::move(name));
  }

  Runtime& runtime_;
  metadata::Client& metadata_;
  const Extents extents_;
  const std::function<bool()> closing_;
  UnreadableObjects found_;
  std::size_t names_bytes_ = 0;
};

}  // namespace

Task<UnreadableObjects> find_unreadable_objects(Runtime& runtime, metadata::Client& metadata,
                                                std::vector<ExtentId> extents, std::function<bool()> closing) {
  if (extents.empty()) co_return UnreadableObjects{};
  std::ranges::sort(extents);
  Search search(runtime, metadata, std::move(extents), std::move(closing));
  co_return co_await search.run();
}

}  // namespace firn::server
