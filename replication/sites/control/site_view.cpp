#include "control/site_view.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace firn::replication {
namespace {

using metadata::BoundBucket;
using metadata::DeletedBucket;
using metadata::outranks;
using metadata::Term;

bool is_better_source(const BoundBucket& a, const BoundBucket& b) {
  const Term& term_a = a.binding.terms.back();
  const Term& term_b = b.binding.terms.back();
  if (outranks(term_a, term_b) || outranks(term_b, term_a)) return outranks(term_a, term_b);
  return std::tuple(is_writer(a), a.head.sequence) > std::tuple(is_writer(b), b.head.sequence);
}

}  // namespace

SiteView::SiteView(Uuid site, Summary summary) : site_(site), summary_(std::move(summary)) {
  for (const BoundBucket& bucket : summary_.buckets) {
    Found& found = index_[bucket.binding.uuid];
    (is_shadow(bucket) ? found.shadow : found.copy) = &bucket;
  }
  for (const DeletedBucket& bucket : summary_.deleted) index_[bucket.uuid].deleted = &bucket;
}

SiteView::Found SiteView::find(const Uuid& bucket) const {
  const auto found = index_.find(bucket);
  return found == index_.end() ? Found{} : found->second;
}

Views views_of(std::vector<PeerSummary> summaries) {
  Views views;
  for (PeerSummary& each : summaries) {
    if (each.summary) views.push_back(std::make_shared<const SiteView>(each.peer.id, *std::move(each.summary)));
  }
  return views;
}

const SiteView* find_view(const Views& views, const Uuid& site) {
  const auto found = std::ranges::find(views, site, &SiteView::site);
  return found == views.end() ? nullptr : found->get();
}

const Term& known_term(const metadata::Binding& binding) {
  return binding.fence && outranks(*binding.fence, binding.terms.back()) ? *binding.fence : binding.terms.back();
}

const Term& highest_term(const metadata::Binding& own, const Views& views) {
  const Term* highest = &known_term(own);
  const auto consider = [&highest](const Term& term) {
    if (outranks(term, *highest)) highest = &term;
  };
  for (const auto& view : views) {
    if (const BoundBucket* copy = view->copy(own.uuid)) consider(known_term(copy->binding));
    if (const DeletedBucket* deleted = view->deleted(own.uuid)) consider(deleted->terms.back());
  }
  return *highest;
}

Source best_source(const SiteSet& set, const Views& views, const metadata::Binding& bucket) {
  Source best;
  for (const auto& view : views) {
    const Member* site = set.find(view->site());
    const BoundBucket* copy = view->copy(bucket.uuid);
    if (site == nullptr || copy == nullptr || copy->binding.sync || !site->takes(bucket.name)) continue;
    if (best.site == nullptr || is_better_source(*copy, *best.bucket)) best = {site, copy};
  }
  return best;
}

bool was_restored_after(const BoundBucket& copy, const DeletedBucket& deleted) {
  if (is_newer_than(copy, deleted)) return false;
  const Term& last = copy.binding.terms.back();
  const bool restored_writer = last.kind == Term::Kind::restore && last.writer.id == copy.binding.self;
  return restored_writer || is_unchecked(copy.binding.problem) || !metadata::is_deleted_by(copy, deleted);
}

bool knows_lost_deletion(const SiteView& site, const BoundBucket& copy) {
  const DeletedBucket* deleted = site.deleted(copy.binding.uuid);
  return deleted != nullptr && !is_newer_than(copy, *deleted) && !metadata::is_deleted_by(copy, *deleted);
}

const DeletedBucket* valid_deletion(const Views& views, const Uuid& bucket) {
  for (const auto& view : views) {
    const DeletedBucket* deleted = view->deleted(bucket);
    if (deleted == nullptr) continue;
    const bool survives = std::ranges::any_of(views, [&](const auto& other) {
      const BoundBucket* copy = other->copy(bucket);
      return copy != nullptr && !metadata::is_deleted_by(*copy, *deleted);
    });
    if (!survives) return deleted;
  }
  return nullptr;
}

std::string problem_text(const Error& failure) {
  if (!failure.message.empty()) return failure.message;
  return failure.detail.empty() ? std::string(to_string(failure.code)) : failure.detail;
}

}  // namespace firn::replication
