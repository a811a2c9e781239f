#include "firn/import/key_sync.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/invariant.h"
#include "firn/objects/names.h"

namespace firn::importing {
namespace {

using metadata::ImportedVersion;
using State = ImportedVersion::State;
/// A page of a key's imported versions begins after this sequence number. Unset: at the oldest.
using PageStart = std::optional<std::uint64_t>;

/// The pause triples with each attempt, so five attempts outlast the election of a metadata leader.
constexpr int kAttemptsMax = 5;
constexpr int kDamagedAttemptsMax = 2;
constexpr std::chrono::milliseconds kFirstPause{100};
/// More findings of one key are summed up in one.
constexpr std::size_t kFindingsMax = 100;

constexpr std::array kEndsRun{Errc::cancelled,         Errc::stale_attempt,        Errc::no_such_bucket,
                              Errc::read_only_replica, Errc::insufficient_storage, Errc::drive_full};
/// Firn keeps a version for these reasons.
constexpr std::array kProtected{Errc::invalid_object_state, Errc::object_locked, Errc::object_pinned};
constexpr std::array kPermanent{Errc::invalid_request, Errc::invalid_argument, Errc::access_denied,
                                Errc::unreadable_source};

template <std::size_t Count>
bool is_among(std::optional<Errc> code, const std::array<Errc, Count>& codes) {
  return code && std::ranges::find(codes, *code) != codes.end();
}

PageStart start_after(const metadata::ImportedPage& page) { return page.versions.rows.back().receipt.version.sequence; }

PageStart start_at(const ImportedVersion& local) {
  const std::uint64_t sequence = local.receipt.version.sequence;
  return sequence == 0 ? PageStart() : PageStart(sequence - 1);
}

Error blocked_by_client() {
  return client_error(Errc::invalid_object_state,
                      "it cannot be restored, because a client has changed a newer version at Firn");
}

/// A version with an id never changes, but SeaweedFS gives it a new time when its lock does.
bool is_same_version(SourceVersion imported, const SourceVersion& listed) {
  if (!imported.is_null()) imported.modified_ms = listed.modified_ms;
  return imported == listed;
}

/// One attempt on one key.
class KeySync {
 public:
  KeySync(Worker& worker, Pass pass, const History& history)
      : worker_(worker),
        destination_(worker.destination),
        metadata_(worker.session.store.metadata()),
        copies_(pass == Pass::copy),
        cross_checks_(uses_other_listing(pass)),
        prechecks_(pass == Pass::precheck),
        history_(history),
        key_(history.key) {}

  Task<> run() {
    if (const Result<> valid = objects::check_key(key_); !valid) {
      add_finding("Firn rejects the key: " + describe(valid.error()));
      co_return Unit{};
    }
    CO_TRY(co_await load(std::nullopt));
    if (page_.written_by_client) {
      if (!copies_) add_finding("a client has written or deleted this key at Firn");
      co_return Unit{};
    }
    if (cross_checks_) co_return co_await check_current();
    CO_TRY(co_await merge_all(history_.oldest));
    for (std::size_t index = history_.section_ends.size(); index-- > 0;) {
      CO_TRY_LET(const std::vector<SourceVersion> section, co_await worker_.source.section(history_, index));
      CO_TRY(co_await merge_all(section));
    }
    co_return co_await remove_rest();
  }

  /// Passes the findings to the report, with the error that ended the attempt.
  void publish(const Result<>& result) {
    if (omitted_ > 0) findings_.push_back({key_, "", std::to_string(omitted_) + " more versions of this key"});
    if (!result) findings_.push_back({key_, version_id_, describe(result.error())});
    BucketReport& bucket = *destination_.report;
    if (prechecks_) {
      if (!findings_.empty()) bucket.needs_cross_check = true;
      return;
    }
    if (cross_checks_ && !findings_.empty() && worker_.session.report.differs(bucket, key_)) return;
    (copies_ ? bucket.listed : bucket.compared) += listed_;
    for (const Finding& finding : findings_) {
      if (copies_) {
        worker_.session.report.fail(bucket, finding);
      } else {
        worker_.session.report.differ(bucket, finding);
      }
    }
  }

 private:
  Task<metadata::ImportedPage> read_page(PageStart start) {
    metadata::ScanImported query{.bucket = destination_.bucket, .key = key_, .after_sequence = start};
    co_return co_await metadata_.read(std::move(query));
  }

  Task<> load(PageStart start) {
    CO_TRY_LET(page_, co_await read_page(start));
    position_ = 0;
    co_return Unit{};
  }

  /// The oldest imported version that is not merged yet. Null after the last.
  Task<const ImportedVersion*> peek() {
    while (true) {
      if (position_ == page_.versions.rows.size() && page_.versions.truncated)
        CO_TRY(co_await load(start_after(page_)));
      const ImportedVersion* next = position_ < page_.versions.rows.size() ? &page_.versions.rows[position_] : nullptr;
      if (next == nullptr || next->state != State::gone) co_return next;
      if (copies_) CO_TRY(co_await remove(*next));
      ++position_;
    }
  }

  /// A listing may be stale, so the source is asked for the key before a difference is reported.
  Task<> check_current() {
    SourceVersion ours{.delete_marker = true};
    for (;; ++position_) {
      CO_TRY_LET(const ImportedVersion* const local, co_await peek());
      if (local == nullptr) break;
      ours = local->receipt.source;
    }
    ours.id = "null";  // Requests then name no version.
    const bool listed = !history_.oldest.empty() && !history_.oldest.front().delete_marker;
    if (ours.delete_marker) {
      if (!listed) co_return Unit{};
      ours.delete_marker = false;
      const Result<bool> exists = co_await worker_.source.has(key_, ours);
      if (!exists && exists.code() != Errc::unreadable_source) co_return exists.error();
      if (!exists || *exists) add_finding("only a second listing of the source shows it, and it is missing at Firn");
      co_return Unit{};
    }
    if (listed && history_.oldest.front().etag == ours.etag && history_.oldest.front().size_bytes == ours.size_bytes) {
      co_return Unit{};
    }
    const Source::Fields none;
    const auto head = co_await worker_.source.head(key_, ours, none);
    if (head) co_return Unit{};
    if (head.code() != Errc::source_changed) co_return head.error();
    add_finding("a second listing of the source shows that it was replaced or deleted there");
    co_return Unit{};
  }

  Task<> merge_all(const std::vector<SourceVersion>& newest_first) {
    for (const SourceVersion& version : std::views::reverse(newest_first)) {
      CO_TRY(worker_.session.running());
      ++listed_;
      const Result<> merged = co_await merge(version);
      // Later versions are copied only past one that no repeated run could copy, because none can be inserted below.
      // Versions that a reorder has removed are restored past any permanent failure.
      const bool permanent = is_among(merged.code(), kPermanent) || merged.code() == Errc::bad_digest;
      if (merged.code() != Errc::unreadable_source && !(reordered_ && permanent)) CO_TRY(merged);
      if (!merged) add_finding(describe(merged.error()));
    }
    co_return Unit{};
  }

  Task<> merge(const SourceVersion& version) {
    for (;; ++position_) {
      CO_TRY_LET(const ImportedVersion* const local, co_await peek());
      version_id_ = version.id;
      if (local == nullptr) co_return co_await add(version);
      if (is_same_version(local->receipt.source, version)) {
        ++position_;
        co_return co_await keep(*local);
      }
      // The copy replaces it in one step.
      if (local->receipt.source.is_null() && version.is_null()) continue;
      CO_TRY_LET(const bool exists, co_await worker_.source.has(key_, local->receipt.source));
      if (!exists) {
        CO_TRY(co_await remove_deleted(*local));
        continue;
      }
      // `version` belongs below `local`.
      if (!copies_) co_return co_await add(version);
      if (!worker_.source.lists_versions()) {
        co_return client_error(Errc::invalid_request, "the source no longer lists the versions that were imported");
      }
      CO_TRY_LET(const bool readable, co_await worker_.source.has(key_, version));
      if (!readable) co_return client_error(Errc::source_changed, "it was deleted at the source during the copy");
      if (destination_.object_lock) {
        add_finding("newer versions are already at Firn, and a bucket with object lock is never reordered");
        co_return Unit{};
      }
      const Result<> inserted = co_await insert_below(start_at(*local), version);
      co_return unless_protected(inserted);
    }
  }

  /// Replaces the imported versions from `first` on by `version`. The rest of the merge copies them again.
  Task<> insert_below(PageStart first, const SourceVersion& version) {
    CO_TRY(co_await check_replaceable(first));
    BeforeCommit make_room = [this, first] { return remove_newer(first); };
    CO_TRY_LET(page_.newest, co_await copy_version(worker_, key_, version, page_.newest, std::move(make_room)));
    co_return Unit{};
  }

  /// Fails unless the versions from `first` on can be removed and read again. Returns the starts of their pages.
  /// A lock that a client has set counts as an edit.
  Task<std::vector<PageStart>> check_replaceable(PageStart first) {
    for (std::vector<PageStart> starts(1, first);;) {
      CO_TRY_LET(const metadata::ImportedPage page, co_await read_page(starts.back()));
      if (page.written_by_client) co_return blocked_by_client();
      for (const ImportedVersion& local : page.versions.rows) {
        if (local.state == State::edited) co_return blocked_by_client();
        // A version that the source has deleted needs no copy.
        if (local.state == State::intact) CO_TRY(co_await worker_.source.has(key_, local.receipt.source));
      }
      if (!page.versions.truncated) co_return starts;
      starts.push_back(start_after(page));
    }
  }

  Task<metadata::NewestVersion> remove_newer(PageStart first) {
    // Clients may have changed the key during the transfer.
    CO_TRY_LET(const std::vector<PageStart> starts, co_await check_replaceable(first));
    // The versions can be copied again, and no lock stops the removal halfway.
    CO_TRY(FIRN_INVARIANT(worker_.source.lists_versions() && !destination_.object_lock));
    const Result<> removed = co_await remove_newest_first(starts);
    CO_TRY(co_await load(first));
    CO_TRY(removed);
    co_return page_.newest;
  }

  /// In this order a table's pin rejects the first removal, and a later rejection leaves no gap in the history.
  Task<> remove_newest_first(const std::vector<PageStart>& starts) {
    for (const PageStart start : std::views::reverse(starts)) {
      CO_TRY_LET(const metadata::ImportedPage page, co_await read_page(start));
      for (const ImportedVersion& local : std::views::reverse(page.versions.rows)) {
        CO_TRY(co_await remove(local));
        reordered_ = true;
      }
    }
    co_return Unit{};
  }

  Task<> add(const SourceVersion& version) {
    if (!copies_) {
      add_finding(version.delete_marker ? "the delete marker is missing at Firn" : "it is missing or outdated at Firn");
      co_return Unit{};
    }
    CO_TRY_LET(page_.newest, co_await copy_version(worker_, key_, version, page_.newest, nullptr));
    co_return Unit{};
  }

  Task<> keep(const ImportedVersion& local) {
    const bool edited = local.state == State::edited;
    if (!copies_ && edited) add_finding("a client has changed its tags or lock at Firn");
    if (!copies_ || !worker_.session.options.refresh || local.receipt.source.delete_marker) co_return Unit{};
    CO_TRY_LET(auto attributes, co_await read_tags_and_lock(worker_, key_, local.receipt.source));
    if (!edited && metadata::hash_tags_and_lock(attributes) == local.receipt.tags_and_lock) co_return Unit{};
    metadata::UpdateImported command{destination_.bucket, destination_.fence, key_, local.receipt,
                                     std::move(attributes)};
    const Result<> updated = co_await metadata_.execute(std::move(command));
    if (updated) ++destination_.report->updated;
    co_return unless_protected(updated);
  }

  Task<> remove_rest() {
    for (;; ++position_) {
      CO_TRY_LET(const ImportedVersion* const local, co_await peek());
      if (local == nullptr) co_return Unit{};
      version_id_ = local->receipt.source.id;
      CO_TRY_LET(const bool exists, co_await worker_.source.has(key_, local->receipt.source));
      if (!exists) CO_TRY(co_await remove_deleted(*local));
      // A store with another listing order yields this key at another time.
      if (exists && !copies_ && !history_.empty()) add_finding("the source does not list it at this position");
    }
  }

  Task<> remove_deleted(const ImportedVersion& local) {
    version_id_ = local.receipt.source.id;
    if (!copies_) {
      add_finding("it was deleted at the source, and is still at Firn");
      co_return Unit{};
    }
    const Result<> removed = co_await remove(local);
    co_return unless_protected(removed);
  }

  Task<> remove(const ImportedVersion& local) {
    // A comparison changes nothing.
    CO_TRY(FIRN_INVARIANT(copies_));
    metadata::RemoveImported command{destination_.bucket, destination_.fence, key_, local.receipt};
    CO_TRY_LET(page_.newest, co_await metadata_.execute(std::move(command)));
    if (local.state != State::gone) ++destination_.report->removed;
    co_return Unit{};
  }

  /// A version that Firn protects does not keep the others of its key from being merged.
  Result<> unless_protected(const Result<>& result) {
    if (!is_among(result.code(), kProtected)) return result;
    add_finding(describe(result.error()));
    return {};
  }

  void add_finding(std::string reason) {
    if (findings_.size() == kFindingsMax) {
      ++omitted_;
    } else {
      findings_.push_back({key_, version_id_, std::move(reason)});
    }
  }

  Worker& worker_;
  const Destination& destination_;
  metadata::Client& metadata_;
  const bool copies_, cross_checks_, prechecks_;
  const History& history_;
  const std::string& key_;
  metadata::ImportedPage page_;
  std::size_t position_ = 0;
  bool reordered_ = false;  ///< Versions were removed to be copied again.
  std::string version_id_;  ///< The source's id of the version at hand.
  std::vector<Finding> findings_;
  std::uint64_t omitted_ = 0, listed_ = 0;
};

/// A key comes first among those that it is a prefix of.
Task<> list_again(Source& source, History& history) {
  Histories histories(source, history.key);
  CO_TRY_LET(std::optional<History> first, co_await histories.next());
  if (!first || first->key != history.key) first = History{.key = history.key};
  history = *std::move(first);
  co_return Unit{};
}

bool may_pass(Errc code, int attempt, int damaged_attempts) {
  if (is_among(code, kPermanent) || is_among(code, kProtected)) return false;
  return code == Errc::bad_digest ? damaged_attempts < kDamagedAttemptsMax : attempt < kAttemptsMax;
}

}  // namespace

Task<std::optional<Error>> repeat_for_key(Worker& worker, KeyStep step, KeyStep after_change) {
  auto pause = kFirstPause;
  int damaged_attempts = 0;
  for (int attempt = 1;; ++attempt, pause *= 3) {
    const std::uint64_t commits = worker.commits;
    const Result<> result = co_await step();
    CO_TRY(worker.session.running());
    if (is_among(result.code(), kEndsRun)) co_return result.error();
    const bool interrupted = result.code() == Errc::io_error || result.code() == Errc::request_timeout;
    if (interrupted && worker.commits != commits) {
      attempt = 1;
      pause = kFirstPause;
    }
    if (result.code() == Errc::bad_digest) ++damaged_attempts;
    if (result || !may_pass(result.error().code, attempt, damaged_attempts)) {
      // An outage would fail every key in turn.
      if (result.code() == Errc::durability_unavailable) co_return result.error();
      if (interrupted || result.code() == Errc::access_denied) CO_TRY(co_await worker.source.ping());
      co_return result ? std::nullopt : std::optional(result.error());
    }
    CO_TRY(co_await worker.session.pause(pause));
    if (result.code() == Errc::source_changed && after_change) CO_TRY(co_await after_change());
  }
}

Task<> sync_key(Worker& worker, Pass pass, History history) {
  std::optional<KeySync> sync;
  const KeyStep attempt = [&] { return sync.emplace(worker, pass, history).run(); };
  const KeyStep after_change = [&] { return list_again(worker.source, history); };
  CO_TRY_LET(const std::optional<Error> failure, co_await repeat_for_key(worker, attempt, after_change));
  if (sync) sync->publish(failure ? Result<>(*failure) : Result<>());
  co_return Unit{};
}

}  // namespace firn::importing
