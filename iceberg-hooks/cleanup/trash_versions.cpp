#include "trash_versions.h"

#include <set>
#include <utility>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/iceberg/own_objects.h"
#include "firn/iceberg/trash_layout.h"
#include "firn/metadata/versions.h"
#include "firn/objects/store.h"

namespace firn::iceberg::cleanup {
namespace {

using Deletes = std::vector<metadata::DeleteObject>;

metadata::DeleteObject by_id(std::string key, const metadata::VersionId& version) {
  return {.key = std::move(key), .version = version, .cause = maintenance_cause()};
}

/// Returns the key of each version that stays.
Task<std::multiset<std::string>> remove_versions(const TrashBucket& bucket, const Deletes& deletes) {
  std::multiset<std::string> kept;
  if (deletes.empty()) co_return kept;
  CO_TRY_LET(const auto results, co_await bucket.store.remove(bucket.id, deletes));
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (results[i].failure) kept.insert(deletes[i].key);
  }
  co_return kept;
}

}  // namespace

Task<std::uint64_t> remove_hidden_versions(const TrashBucket& bucket, std::string prefix) {
  metadata::Client& client = bucket.store.metadata();
  CO_TRY_LET(const metadata::Versioning versioning, co_await metadata::read_versioning(client, bucket.id));
  std::uint64_t locked = 0;
  metadata::ListVersions query{.bucket = bucket.id, .prefix = std::move(prefix)};
  // The newest marker of a key goes last, and only if no version is left: that version would become current.
  Deletes markers;
  for (bool more = versioning.state != metadata::Versioning::State::off; more;) {
    CO_TRY(co_await bucket.checkpoint());
    CO_TRY_LET(const metadata::VersionPage page, co_await client.read(query));
    more = page.truncated;
    query.key_marker = page.next_key;
    query.version_marker = page.next_version;
    Deletes noncurrent;
    for (const metadata::VersionEntry& entry : page.entries) {
      CO_TRY(FIRN_INVARIANT(entry.object.key.starts_with(kTrashRoot)));
      if (!entry.latest) noncurrent.push_back(by_id(entry.object.key, entry.version));
      if (entry.latest && entry.delete_marker) markers.push_back(by_id(entry.object.key, entry.version));
    }
    CO_TRY_LET(const auto kept, co_await remove_versions(bucket, noncurrent));
    locked += kept.size();
    std::erase_if(markers, [&](const metadata::DeleteObject& marker) { return kept.contains(marker.key); });
    // The next page may have further versions of the last key.
    Deletes undecided;
    if (more && !markers.empty() && markers.back().key == page.next_key) {
      undecided.push_back(std::move(markers.back()));
      markers.pop_back();
    }
    CO_TRY(co_await remove_versions(bucket, markers));
    markers = std::move(undecided);
  }
  co_return locked;
}

Task<bool> undelete(const TrashBucket& bucket, std::string key, std::string etag) {
  const metadata::ListVersions query{.bucket = bucket.id, .prefix = key, .max_keys = 2};
  CO_TRY_LET(const metadata::VersionPage page, co_await bucket.store.metadata().read(query));
  const auto& versions = page.entries;
  if (versions.size() < 2 || !versions[0].delete_marker || versions[1].object.key != key ||
      versions[1].object.etag != etag) {
    co_return false;
  }
  const Deletes marker(1, by_id(key, versions[0].version));
  CO_TRY(co_await remove_versions(bucket, marker));
  // Lifecycle may have expired the version meanwhile.
  const auto found = co_await bucket.store.find(bucket.id, key);
  if (!found && found.code() != Errc::no_such_key) co_return found.error();
  co_return found && found->object.etag == etag;
}

}  // namespace firn::iceberg::cleanup
