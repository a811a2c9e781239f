#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "firn/replication/summary.h"

namespace firn::replication {

/// The number of shards among Summary::digests. A busy bucket makes a peer send its shard only.
inline constexpr std::size_t kSummaryShards = 64;
inline std::size_t shard_of(const metadata::BoundBucket& bucket) {
  return bucket.binding.uuid.bytes[0] % kSummaryShards;
}

/// The checked summary of one site, indexed by the uuids of its buckets. It is immutable.
class SiteView {
 public:
  SiteView(Uuid site, Summary summary);
  SiteView(const SiteView&) = delete;
  SiteView& operator=(const SiteView&) = delete;

  const Uuid& site() const { return site_; }
  const Summary& summary() const { return summary_; }

  // Each returns null if the site has none.
  const metadata::BoundBucket* copy(const Uuid& bucket) const { return find(bucket).copy; }
  const metadata::BoundBucket* shadow(const Uuid& bucket) const { return find(bucket).shadow; }
  const metadata::DeletedBucket* deleted(const Uuid& bucket) const { return find(bucket).deleted; }

 private:
  struct Found {
    const metadata::BoundBucket* copy = nullptr;
    const metadata::BoundBucket* shadow = nullptr;
    const metadata::DeletedBucket* deleted = nullptr;
  };
  Found find(const Uuid& bucket) const;

  const Uuid site_;
  const Summary summary_;
  std::unordered_map<Uuid, Found> index_;
};

/// The sites in reach. Shared, because a pass keeps its views while newer summaries arrive.
using Views = std::vector<std::shared_ptr<const SiteView>>;

Views views_of(std::vector<PeerSummary> summaries);
const SiteView* find_view(const Views& views, const Uuid& site);

inline bool is_writer(const metadata::BoundBucket& bucket) {
  return bucket.binding.role == metadata::Binding::Role::writer;
}
inline bool is_shadow(const metadata::BoundBucket& bucket) {
  return bucket.binding.role == metadata::Binding::Role::shadow;
}

/// The problem of a replica from a recovery of its metadata until its resync begins. Other sites compare the text.
inline constexpr std::string_view kUncheckedProblem =
    "its metadata was recovered, and a resync has yet to check its bytes";
inline bool is_unchecked(const metadata::Problem& problem) { return problem.message == kUncheckedProblem; }

/// The fence, or else the last term.
const metadata::Term& known_term(const metadata::Binding& binding);
/// The highest term that `own` or one of the sites knows.
const metadata::Term& highest_term(const metadata::Binding& own, const Views& views);

struct Source {
  const Member* site = nullptr;  ///< Null if there is no source.
  const metadata::BoundBucket* bucket = nullptr;
};
/// Among the complete copies of the highest term: the writer's, or else the most advanced one.
Source best_source(const SiteSet& set, const Views& views, const metadata::Binding& bucket);

/// Whether a site was promoted without knowing of the deletion. The bucket then lives on.
inline bool is_newer_than(const metadata::BoundBucket& copy, const metadata::DeletedBucket& deleted) {
  return metadata::outranks(known_term(copy.binding), deleted.terms.back());
}
/// Whether a restore has brought the copy back. A site that was no member at the deletion keeps its copy instead.
bool was_restored_after(const metadata::BoundBucket& copy, const metadata::DeletedBucket& deleted);
/// Whether `site` knows of a deletion that `copy` has lost, as by a restore. An operator decides which of them holds.
bool knows_lost_deletion(const SiteView& site, const metadata::BoundBucket& copy);

/// A record of the bucket's deletion, unless the copy of a site survives it. May be null.
const metadata::DeletedBucket* valid_deletion(const Views& views, const Uuid& bucket);

/// The text of an error for administrators.
std::string problem_text(const Error& failure);

}  // namespace firn::replication
