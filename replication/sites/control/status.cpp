// Collects the evidence for the status from all sites.
#include "control/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <unordered_set>
#include <utility>

#include "control/backlog.h"
#include "control/inspection.h"
#include "control/local_buckets.h"
#include "control/peer_rights.h"
#include "control/replica_state.h"
#include "control/site_view.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using metadata::BoundBucket;

/// For each site. Further buckets are judged by the summaries alone.
constexpr std::size_t kInspectionsMax = 10 * kQuestionsMax;

struct Inquiry {
  std::vector<BucketQuestion> questions;
  std::vector<std::optional<BucketFacts>*> results;
};

/// Questions that the site does not answer keep an unset result.
Task<> inquire(const Services& services, const Member& site, bool is_self, const Inquiry& inquiry) {
  for (std::size_t first = 0; first < inquiry.questions.size(); first += kQuestionsMax) {
    InspectBuckets request;
    const std::size_t end = std::min(first + kQuestionsMax, inquiry.questions.size());
    for (std::size_t i = first; i < end; ++i) request.buckets.push_back(inquiry.questions[i]);
    Result<Inspection> inspection;
    if (is_self) {
      inspection = co_await inspect_buckets(services, request);
    } else {
      inspection = co_await services.peers.call(site, request);
    }
    if (!inspection || inspection->buckets.size() != request.buckets.size()) break;
    for (std::size_t i = first; i < end; ++i) {
      BucketFacts& facts = inspection->buckets[i - first];
      if (!facts.copy || !facts.copy->binding.terms.empty()) *inquiry.results[i] = std::move(facts);
    }
  }
  co_return Unit{};
}

class Survey {
 public:
  Survey(const Services& services, const Membership& membership) : services_(services), membership_(membership) {}

  Task<SiteStatus> run() {
    CO_TRY(co_await ask_sites());
    list_bound();
    std::vector<Task<>> tasks;
    for (const auto& [site, inquiry] : inquiries_) {
      tasks.push_back(inquire(services_, *membership_.set.find(site), site == membership_.self, inquiry));
    }
    CO_TRY(co_await run_all(services_.runtime, std::move(tasks)));
    for (Open& open : open_) {
      // A bucket was deleted and created again: the name is about to be free.
      auto& facts = open.evidence.at_replica;
      if (facts && valid_deletion(views_, facts->occupant) != nullptr) facts.reset();
      judge_replica(open.evidence, status_.buckets[open.bucket].replicas[open.replica]);
    }
    CO_TRY_LET(const auto backlogs, co_await read_backlogs(services_, absent_));
    for (std::size_t i = 0; i < backlogs.size(); ++i) {
      status_.buckets[absent_rows_[i].first].replicas[absent_rows_[i].second].backlog = backlogs[i];
    }
    list_pending();
    std::ranges::stable_sort(status_.buckets, {}, &BucketStatus::name);
    CO_TRY(co_await list_local());
    co_return std::move(status_);
  }

 private:
  /// A row that waits for the inspections.
  struct Open {
    std::size_t bucket = 0, replica = 0;
    ReplicaEvidence evidence;
  };

  Task<> ask_sites() {
    // Under load a replica is in sync only if it is read after its writer.
    CO_TRY_LET(Summary own, co_await summarize(services_, membership_, true));
    CO_TRY_LET(auto summaries, co_await read_summaries(services_, membership_, true));
    if (std::ranges::none_of(own.buckets, is_writer)) {
      CO_TRY_LET(own, co_await summarize(services_, membership_, true));
    }
    SiteSet merged = membership_.set;
    for (const PeerSummary& each : summaries) {
      if (each.summary) merge_from_peer(merged, each.peer.id, each.summary->set);
    }
    const Member* home = merged.find(merged.home.site);
    status_ = {.site = membership_.own().name,
               .home = home != nullptr ? home->name : "",
               .removed = merged.find(membership_.self) == nullptr,
               .now_ms = own.now_ms};
    const std::string removal =
        fmt::format("this site was removed from the set; detach it with: firn site remove {}", status_.site);
    status_.sites.push_back({membership_.own(), true, own.now_ms, status_.removed ? removal : ""});
    for (PeerSummary& each : summaries) {
      if (status_.removed) each.summary = client_error(Errc::access_denied, removal);
      MemberStatus row{each.peer, each.summary.has_value(), own.now_ms};
      if (!each.summary) {
        CO_TRY_LET(Contact contact, co_await read_contact(services_.metadata, each.peer.id));
        row.last_contact_ms = time_of(contact);
        row.problem = problem_text(each.summary.error());
        contacts_[each.peer.id] = std::move(contact);
      }
      status_.sites.push_back(std::move(row));
    }
    views_ = views_of(std::move(summaries));
    views_.push_back(std::make_shared<const SiteView>(membership_.self, std::move(own)));
    co_return Unit{};
  }

  static std::optional<UnixMs> time_of(const Contact& contact) {
    return contact.last_ms == 0 ? std::nullopt : std::optional(contact.last_ms);
  }

  void list_bound() {
    std::unordered_set<Uuid> seen;
    for (const auto& view : views_) {
      for (const BoundBucket& bucket : view->summary().buckets) {
        if (!is_shadow(bucket) && takes(membership_.own(), bucket.binding.name) &&
            seen.insert(bucket.binding.uuid).second) {
          add_bucket(bucket.binding);
        }
      }
    }
  }

  /// A removed site still reports its own replicas.
  bool takes(const Member& site, const std::string& bucket) const {
    return site.takes(bucket) || (site.id == membership_.self && status_.removed);
  }

  void add_bucket(const metadata::Binding& binding) {
    const metadata::Term& term = highest_term(binding, views_);
    const Member* member = membership_.set.find(term.writer.id);
    const SiteView* writer = find_view(views_, term.writer.id);
    const BoundBucket* written = writer != nullptr ? writer->copy(binding.uuid) : nullptr;
    BucketStatus bucket{.name = binding.name,
                        .writer = member != nullptr ? member->name : term.writer.name,
                        .term = term.number,
                        .maintenance_paused = written != nullptr && written->binding.maintenance_paused,
                        .holes = written != nullptr ? written->binding.holes : 0};
    for (const Member& site : membership_.set.members) {
      if (site.id == term.writer.id || !takes(site, binding.name)) continue;
      const SiteView* view = find_view(views_, site.id);
      const BoundBucket* copy = view != nullptr ? view->copy(binding.uuid) : nullptr;
      if (writer != nullptr && written == nullptr && view != nullptr && copy == nullptr) continue;
      ReplicaStatus row{.site = site.name};
      if (copy != nullptr) {
        row.holes = copy->binding.holes;
        row.resyncs = copy->binding.resyncs;
      }
      if (view == nullptr) {
        set_unknown(row, site.id, site.name);
        if (written != nullptr && term.writer.id == membership_.self) {
          absent_.push_back({written, site.id});
          absent_rows_.emplace_back(status_.buckets.size(), bucket.replicas.size());
        }
      } else if (writer == nullptr) {
        set_unknown(row, term.writer.id, bucket.writer);
        if (copy != nullptr && site.id == membership_.self)
          row.last_known_lag = last_known_lag(contacts_[term.writer.id], *copy);
      } else {
        open_row(binding, *writer, *view, bucket.replicas.size());
      }
      bucket.replicas.push_back(std::move(row));
    }
    if (bucket.replicas.empty()) return;
    listed_.insert(binding.uuid);
    status_.buckets.push_back(std::move(bucket));
  }

  void set_unknown(ReplicaStatus& row, const Uuid& site, const std::string& name) {
    row.unknown_since_ms = time_of(contacts_[site]);
    row.problem = status_.removed ? "this site was removed from the set" : "no contact with site " + name;
  }

  void open_row(const metadata::Binding& binding, const SiteView& writer, const SiteView& replica, std::size_t row) {
    open_.push_back({status_.buckets.size(), row, {}});
    ReplicaEvidence& evidence = open_.back().evidence;
    evidence = {.writer = writer.copy(binding.uuid),
                .replica = replica.copy(binding.uuid),
                .shadow = replica.shadow(binding.uuid),
                .deleted = valid_deletion(views_, binding.uuid) != nullptr,
                .writer_now_ms = writer.summary().now_ms};
    if (evidence.writer == nullptr || is_in_sync(evidence)) return;
    evidence.lost_deletion = knows_lost_deletion(replica, *evidence.writer);
    BucketQuestion question{binding.name, binding.uuid, std::nullopt};
    if (evidence.replica == nullptr) {
      ask(replica.site(), question, evidence.at_replica);
    } else {
      question.position = evidence.replica->head;
    }
    ask(writer.site(), std::move(question), evidence.at_writer);
  }

  void ask(const Uuid& site, BucketQuestion question, std::optional<BucketFacts>& result) {
    if (membership_.set.find(site) == nullptr) return;
    Inquiry& inquiry = inquiries_[site];
    if (inquiry.questions.size() == kInspectionsMax) return;
    inquiry.questions.push_back(std::move(question));
    inquiry.results.push_back(&result);
  }

  void list_pending() {
    for (const auto& view : views_) {
      const Member* writer = membership_.set.find(view->site());
      if (writer == nullptr) continue;
      for (const std::string& name : view->summary().pending) {
        BucketStatus bucket{.name = name, .writer = writer->name};
        for (const Member& site : membership_.set.members) {
          if (site.id == writer->id || !site.takes(name)) continue;
          bucket.replicas.push_back({.site = site.name, .state = ReplicaState::syncing});
        }
        status_.buckets.push_back(std::move(bucket));
      }
    }
  }

  Task<> list_local() {
    const SiteView& own = *views_.back();
    for (const BoundBucket& bucket : own.summary().buckets) {
      if (is_shadow(bucket) || listed_.contains(bucket.binding.uuid)) continue;
      status_.not_replicated.push_back({bucket.binding.name, is_writer(bucket)
                                                                 ? "no other site takes it"
                                                                 : "a read-only copy that this site no longer takes"});
    }
    CO_TRY_LET(const LocalBuckets local, co_await list_local_buckets(services_.metadata));
    CO_TRY_LET(const auto pending, co_await select_pending(services_.metadata, membership_, local.unbound));
    std::unordered_set<BucketId> pending_ids;
    for (const metadata::Bucket& bucket : pending) pending_ids.insert(bucket.id);
    for (const metadata::Bucket& bucket : local.unbound) {
      if (pending_ids.contains(bucket.id)) continue;
      bool returned = false;
      if (bucket.name.find("-returned-") != std::string::npos) {
        CO_TRY_LET(returned, co_await is_local_only(services_.metadata, bucket.id));
      }
      status_.not_replicated.push_back(
          {bucket.name, returned ? "holds versions that a resync or deletion set aside" : "local to this site",
           returned});
    }
    std::ranges::sort(status_.not_replicated, {}, &LocalBucket::name);
    co_return Unit{};
  }

  const Services& services_;
  const Membership& membership_;
  SiteStatus status_;
  Views views_;  ///< This site's is the last.
  std::map<Uuid, Contact> contacts_;
  std::map<Uuid, Inquiry> inquiries_;
  std::deque<Open> open_;
  std::vector<AbsentReplica> absent_;
  std::vector<std::pair<std::size_t, std::size_t>> absent_rows_;  ///< The bucket and the replica of each.
  std::unordered_set<Uuid> listed_;
};

}  // namespace

Task<SiteStatus> read_status(const Services& services, const Membership& membership) {
  Survey survey(services, membership);
  co_return co_await survey.run();
}

}  // namespace firn::replication
