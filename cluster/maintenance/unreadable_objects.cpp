#include "firn/maintenance/unreadable_objects.h"

#include <algorithm>
#include <utility>

#include "firn/metadata/versions.h"

namespace firn::server {
namespace {

constexpr std::size_t kBucketsAtOnce = 1'000;

/// About 100,000 typical object names. Job results stay in memory, and are sent in one response.
constexpr std::size_t kNamesBytesMax = 8 << 20;

using Extents = std::vector<ExtentId>;  // Sorted.

bool lies_in(const std::vector<metadata::Slice>& slices, const Extents& extents) {
  return std::ranges::any_of(
      slices, [&extents](const metadata::Slice& slice) { return std::ranges::binary_search(extents, slice.extent); });
}

std::string name_of(const metadata::Bucket& bucket, const metadata::KeyedVersion& version) {
  std::string name = bucket.name + "/" + version.key;
  if (!version.latest) name += " (noncurrent version " + to_string(version.object.version) + ")";
  return name;
}

class Search {
 public:
  Search(metadata::Client& metadata, Extents extents, std::function<bool()> closing, VersionVisitor visit)
      : metadata_(metadata), extents_(std::move(extents)), closing_(std::move(closing)), visit_(std::move(visit)) {}

  Task<UnreadableObjects> run() {
    std::string after;
    for (bool more = true; more;) {
      CO_TRY_LET(const auto buckets, co_await metadata_.list_buckets(after, std::string(), kBucketsAtOnce));
      for (const auto& bucket : buckets) {
        CO_TRY(co_await search(bucket));
        CO_TRY(co_await search_uploads(bucket));
        after = bucket.name;
      }
      more = buckets.size() == kBucketsAtOnce;
    }
    co_return std::move(found_);
  }

 private:
  Task<> search(const metadata::Bucket& bucket) {
    metadata::ScanVersions scan;
    scan.bucket = bucket.id;
    for (bool more = true; more;) {
      if (closing_()) co_return error(Errc::cancelled, "stopping");
      const auto page = co_await metadata_.read(scan);
      if (page.code() == Errc::no_such_bucket) break;  // Deleted since it was listed.
      if (!page) co_return page.error();
      for (const metadata::KeyedVersion& version : page->rows) {
        if (!lies_in(version.object.slices, extents_)) continue;
        note(name_of(bucket, version));
        if (visit_) CO_TRY(co_await visit_(bucket.id, version));
      }
      more = page->truncated;
      if (more) scan.after = metadata::ScanPoint{page->rows.back().key, page->rows.back().object.version.sequence};
    }
    co_return Unit{};
  }

  Task<> search_uploads(const metadata::Bucket& bucket) {
    for (metadata::UploadQuery query{.bucket = bucket.id}; found_.uploads.size() < kDetailsMax;) {
      if (closing_()) co_return error(Errc::cancelled, "stopping");
      const auto page = co_await metadata_.list_uploads(query);
      if (page.code() == Errc::no_such_bucket) break;
      if (!page) co_return page.error();
      for (const metadata::Upload& upload : page->uploads) {
        CO_TRY_LET(const bool is_hit, co_await has_unreadable_part(bucket.id, upload));
        if (is_hit && found_.uploads.size() < kDetailsMax)
          found_.uploads.push_back({bucket.name, upload.key, upload.id});
      }
      if (!page->truncated) break;
      query.key_marker = page->next_key_marker;
      query.upload_id_marker = page->next_upload_id_marker;
    }
    co_return Unit{};
  }

  Task<bool> has_unreadable_part(BucketId bucket, const metadata::Upload& upload) {
    constexpr std::uint32_t kPartsPerPage = 1'000;
    for (std::uint32_t marker = 0;;) {
      const auto page = co_await metadata_.list_parts(bucket, upload.key, upload.id, marker, kPartsPerPage);
      if (page.code() == Errc::no_such_upload || page.code() == Errc::no_such_bucket) co_return false;
      if (!page) co_return page.error();
      for (const metadata::Part& part : page->parts) {
        if (lies_in(part.slices, extents_)) co_return true;
      }
      if (!page->truncated) co_return false;
      marker = page->next_part_number_marker;
    }
  }

  void note(std::string name) {
    ++found_.count;
    names_bytes_ += name.size();
    if (names_bytes_ <= kNamesBytesMax) found_.names.push_back(std::move(name));
  }

  metadata::Client& metadata_;
  const Extents extents_;
  const std::function<bool()> closing_;
  const VersionVisitor visit_;
  UnreadableObjects found_;
  std::size_t names_bytes_ = 0;
};

}  // namespace

Task<UnreadableObjects> find_unreadable_objects(metadata::Client& metadata, std::vector<ExtentId> extents,
                                                std::function<bool()> closing, VersionVisitor visit) {
  if (extents.empty()) co_return UnreadableObjects{};
  std::ranges::sort(extents);
  Search search(metadata, std::move(extents), std::move(closing), std::move(visit));
  co_return co_await search.run();
}

}  // namespace firn::server
