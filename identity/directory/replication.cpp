#include "firn/identity/replication.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "revocations.h"
#include "state.h"

namespace firn::identity {
namespace {

/// Small enough for a slow link within the timeout of one call, and for the limit of a request.
constexpr std::size_t kBatchBytes = 512 << 10;
/// Bounds the memory and the time of one copy.
constexpr std::size_t kCallsMax = 20'000;
constexpr std::size_t kStagedRecordsMax = 2 * kRecordsMax;
constexpr std::string_view kReadersId = "readers";

/// The sites that may have the shared token key. Stored by position (wire.h): append only.
struct Readers {
  std::vector<Uuid> sites;
};

bool is_local(std::string_view key) { return has_type(key, RecordType::local); }
bool is_identity(std::string_view key) { return !is_local(key) && !has_type(key, RecordType::shared); }
bool is_shared(const Source& source) { return source.history != Uuid{}; }

/// The number of stored identities in `own` that `theirs` lacks, or has with another value if `exactly`.
std::size_t count_missing(const Records& own, const Records& theirs, bool exactly) {
  std::size_t missing = 0;
  own.scan_stored({}, [&](const Record& record) {
    if (!is_identity(record.key)) return true;
    const Record* const other = theirs.find(record.key);
    if (other == nullptr || (exactly && encode_record(*other) != encode_record(record))) ++missing;
    return true;
  });
  return missing;
}

bool has_identities(const Records& records) {
  bool found = false;
  records.scan_stored({}, [&found](const Record& record) {
    found = is_identity(record.key);
    return !found;
  });
  return found;
}

Standing standing_of(const StoredSnapshot& snapshot) {
  const Head& head = snapshot.stored().head;
  Standing standing{head.source, head.position, has_identities(snapshot.records())};
  if (head.source.manager == Uuid{}) standing.source.version.sequence = head.position.sequence;
  return standing;
}

/// A site that has lost its place must not be able to issue sessions for the others.
Result<> update_readers(Editor& editor, const Management& management) {
  Readers old;
  if (const auto* stored = editor.records().get<Bytes>(record_key(RecordType::shared, kReadersId))) {
    TRY_LET(old, metadata::decode_value<Readers>(stored->bytes));
  }
  std::set<Uuid> sites(old.sites.begin(), old.sites.end());
  std::size_t dropped = 0;
  for (const Uuid& site : management.former) dropped += sites.erase(site);
  sites.insert(management.readers.begin(), management.readers.end());
  if (dropped != 0) log::info("identity: a site has left, so the token key is replaced and all sessions end");
  if (dropped != 0 || !has_token_key(editor.records(), RecordType::shared)) {
    TRY(replace_token_key(editor, RecordType::shared));
  }
  const Readers readers{{sites.begin(), sites.end()}};
  return editor.store(RecordType::shared, kReadersId, Bytes{metadata::encode_value(readers)});
}

/// Builds another site's directory in memory.
class Copy {
 public:
  Copy(Upstream& upstream, const Records& own) : upstream_(upstream), records_(own) {}

  const Standing& standing() const { return standing_; }
  const Records& records() const { return records_; }
  /// Whether it was read as a whole. Otherwise it differs from this site's records in `changed` alone.
  bool is_whole() const { return is_whole_; }
  const std::set<std::string>& changed() const { return changed_; }

  /// False if the log does not continue from there.
  Task<bool> read_changes(Position from) {
    for (Cursor cursor{.from = from};;) {
      CO_TRY_LET(const Delta delta, co_await read(cursor));
      if (delta.is_lost || !delta.more) co_return !delta.is_lost;
      cursor.from = delta.reached;
    }
  }

  /// Only learns the site's standing.
  Task<> ask() {
    const Cursor beyond_all{.page_after = "~"};
    CO_TRY(co_await read(beyond_all));
    co_return Unit{};
  }

  /// The pages may be from different moments. The changes since the first one repair that.
  Task<> read_whole() {
    records_ = Records::initial();
    is_whole_ = true;
    Cursor cursor{.page_after = ""};
    CO_TRY_LET(Delta page, co_await read(cursor));
    const Position start = page.standing.position;
    while (page.more && !page.records.empty()) {
      cursor.page_after = page.records.back().key;
      CO_TRY_LET(page, co_await read(cursor));
    }
    co_return co_await catch_up(start);
  }

  Task<> catch_up(Position from) {
    CO_TRY_LET(const bool continues, co_await read_changes(from));
    if (!continues) co_return error(Errc::slow_down, "the identities changed too much while they were copied");
    co_return Unit{};
  }

 private:
  Task<Delta> read(Cursor cursor) {
    if (++calls_ > kCallsMax) co_return error(Errc::slow_down, "the copy of the identities does not end");
    CO_TRY_LET(Delta delta, co_await upstream_.read(std::move(cursor)));
    for (const auto& [key, value] : delta.records) {
      // The other site must not replace the key that seals the sessions of this site's root.
      if (is_local(key) || key < "a") co_return error(Errc::bad_digest, "the site sent an invalid identity record");
      CO_TRY(records_.apply(key, value));
      if (!is_whole_) changed_.insert(key);
    }
    if (std::max(records_.size(), changed_.size()) > kStagedRecordsMax) {
      co_return error(Errc::limit_exceeded, "the site sent too many identity records");
    }
    standing_ = delta.standing;
    co_return delta;
  }

  Upstream& upstream_;
  Records records_;
  Standing standing_;
  std::set<std::string> changed_;
  bool is_whole_ = false;
  std::size_t calls_ = 0;
};

/// Makes the editor's records equal to the copy's, except for the local ones.
Result<> adopt(Editor& editor, const Copy& copy) {
  std::set<std::string> keys = copy.changed();
  const auto collect = [&keys](const Record& record) {
    if (!is_local(record.key)) keys.insert(record.key);
    return true;
  };
  if (copy.is_whole()) {
    editor.records().scan_stored({}, collect);
    copy.records().scan_stored({}, collect);
  }
  for (const std::string& key : keys) {
    const Record *const own = editor.records().find(key), *const theirs = copy.records().find(key);
    const std::string value = theirs == nullptr || theirs->is_built_in ? std::string() : encode_record(*theirs);
    if (own == nullptr || encode_record(*own) != value) TRY(editor.apply(key, value));
  }
  return {};
}

Task<> hand_over(Upstream& upstream, std::vector<MissedRevocation> missed) {
  std::vector<MissedRevocation> batch;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < missed.size(); ++i) {
    bytes += missed[i].revocation.key.size() + missed[i].revocation.value.size() + missed[i].current.size();
    batch.push_back(std::move(missed[i]));
    if (bytes < kBatchBytes && i + 1 < missed.size()) continue;
    CO_TRY(co_await upstream.replay(std::exchange(batch, {})));
    bytes = 0;
  }
  co_return Unit{};
}

/// One attempt to copy from one site.
class Pull {
 public:
  Pull(const StoredSnapshot& own, const UpstreamSite& site, Upstream& upstream)
      : own_(own), standing_(standing_of(own)), site_(site), upstream_(upstream), copy_(upstream, own.records()) {}

  const Copy& copy() const { return copy_; }

  /// False if there is nothing to adopt.
  Task<bool> fetch() {
    const Source& source = standing_.source;
    bool continues = false;
    if (source.peer == site_.id) {
      CO_TRY_LET(continues, co_await copy_.read_changes(source.followed));
    } else {
      CO_TRY(co_await copy_.ask());
    }
    if (!is_wanted()) co_return false;
    if (continues && copy_.standing().source.history == source.history) co_return true;
    CO_TRY(co_await copy_.read_whole());
    if (copy_.standing().source.history != source.history &&
        count_missing(own_.records(), copy_.records(), true) != 0) {
      co_return client_error(Errc::site_conflict, "this site has users, keys or policies of its own");
    }
    CO_TRY(co_await keep_revocations());
    co_return is_wanted();
  }

  Source next_source() const {
    const Standing& theirs = copy_.standing();
    Source next = theirs.source;
    next.peer = site_.id;
    next.followed = theirs.position;
    if (next.manager == Uuid{}) {
      next.manager = site_.id;
      next.manager_name = site_.name;
    }
    return next;
  }

 private:
  bool is_from_manager() const { return site_.is_home && copy_.standing().source.manager == Uuid{}; }

  bool is_wanted() const {
    const Source &own = standing_.source, &theirs = copy_.standing().source;
    if (!is_shared(theirs)) return false;
    if (is_from_manager()) return true;
    return is_shared(own) ? own.history == theirs.history && own.version < theirs.version : !standing_.has_identities;
  }

  /// The copy must not bring back a right that this site has seen withdrawn.
  Task<> keep_revocations() {
    CO_TRY_LET(auto missed, missed_revocations(own_.records(), copy_.records()));
    if (!missed.empty()) {
      if (!is_from_manager()) co_return error(Errc::replica_not_ready, "site " + site_.name + " lacks revocations");
      log::warn("identity: site {} lacks {} revocations that this site has; sending them", site_.name, missed.size());
      CO_TRY(co_await hand_over(upstream_, std::move(missed)));
      CO_TRY(co_await copy_.catch_up(copy_.standing().position));
      CO_TRY_LET(missed, missed_revocations(own_.records(), copy_.records()));
      if (!missed.empty()) co_return error(Errc::replica_not_ready, "site " + site_.name + " lost the revocations");
    }
    if (const std::size_t dropped = count_missing(own_.records(), copy_.records(), false); dropped != 0) {
      log::warn("identity: resync from site {} removes {} users, keys or other records that it does not have",
                site_.name, dropped);
    }
    co_return Unit{};
  }

  const StoredSnapshot& own_;
  const Standing standing_;
  const UpstreamSite& site_;
  Upstream& upstream_;
  Copy copy_;
};

/// The key that seals the sessions of this site's root never leaves the site.
Result<Delta> checked_for_peer(Delta delta) {
  for (const RecordValue& record : delta.records) TRY(FIRN_INVARIANT(!is_local(record.key)));
  return delta;
}

}  // namespace

Replication::Replication(Directory& directory) : state_(*directory.state_) {}

Task<Standing> Replication::standing() const {
  CO_TRY_LET(const StoredSnapshotPtr snapshot, co_await state_.current());
  co_return standing_of(*snapshot);
}

Task<> Replication::manage(Management management) const {
  return state_.write([management = std::move(management)](Editor& editor, Source& source) -> Result<> {
    if (source.manager != Uuid{} && !management.takes_over) return {};
    // The version must rise even if this site copied from a home with a higher term than it knows.
    const std::uint64_t least = source.version.term + (source.manager != Uuid{} ? 1 : 0);
    source = {.history = is_shared(source) ? source.history : random_uuid(),
              .version = {.term = std::max(management.term, least)}};
    return update_readers(editor, management);
  });
}

Task<Delta> Replication::read(Cursor cursor) const {
  CO_TRY_LET(const StoredSnapshotPtr snapshot, co_await state_.current());
  Delta delta{.standing = standing_of(*snapshot), .reached = cursor.from};
  const Position head = delta.standing.position;
  if (cursor.page_after) {
    std::size_t bytes = 0;
    bool is_complete = true;
    snapshot->records().scan_stored(*cursor.page_after, [&](const Record& record) {
      if (is_local(record.key)) return true;
      delta.more = bytes >= kBatchBytes;
      if (delta.more) return false;
      is_complete = is_complete && !is_stand_in(record);
      bytes += delta.records.emplace_back(RecordValue{record.key, encode_record(record)}).value.size();
      return true;
    });
    if (is_complete) co_return checked_for_peer(std::move(delta));
    co_return client_error(Errc::kms_unavailable,
                           "the site has access keys under a missing master key; restore that key, or delete them");
  }
  CO_TRY_LET(std::vector<LogRow> rows, co_await read_log(state_.client, cursor.from, head.sequence, kBatchBytes));
  for (LogRow& row : rows) {
    delta.reached = {delta.reached.sequence + 1, row.stamp};
    for (RecordChange& change : row.changes) {
      if (!is_local(change.key)) delta.records.push_back({std::move(change.key), std::move(change.after)});
    }
  }
  delta.more = delta.reached != head;
  delta.is_lost = delta.more && rows.empty();
  co_return checked_for_peer(std::move(delta));
}

Task<> Replication::replay(std::vector<MissedRevocation> revocations) const {
  const auto edit = [revocations = std::move(revocations)](Editor& editor, Source&) -> Result<> {
    for (const MissedRevocation& missed : revocations) TRY(replay_revocation(editor, missed));
    // A revocation creates no user, key or policy.
    for (const RecordChange& change : editor.changes()) {
      TRY(FIRN_INVARIANT(!is_identity(change.key) || editor.base().find(change.key) != nullptr));
    }
    return editor.check_invariants();
  };
  return state_.write(edit, Writer::manager);
}

Task<> Replication::expect_copy(UpstreamSite manager) const {
  return state_.write([manager = std::move(manager)](Editor& editor, Source& source) -> Result<> {
    if (!has_identities(editor.records())) source = {.manager = manager.id, .manager_name = manager.name};
    return {};
  });
}

Task<Standing> Replication::pull(UpstreamSite site, Upstream& upstream) const {
  CO_TRY_LET(StoredSnapshotPtr own, co_await state_.current());
  if (own->stored().restored != metadata::kAbsent) {
    const Directory::State::Edit nothing = [](Editor&, Source&) { return Result<>(); };
    CO_TRY(co_await state_.write(nothing));
    CO_TRY_LET(own, co_await state_.refreshed());
  }
  Pull pull(*own, site, upstream);
  const Result<bool> fetched = co_await pull.fetch();
  // The site must be able to delete its own identities, which is one way out of the conflict.
  if (fetched.code() == Errc::site_conflict && site.is_home) CO_TRY(co_await leave());
  CO_TRY(fetched);
  const Head& start = own->stored().head;
  const Source next = pull.next_source();
  if (!*fetched || next == start.source) co_return pull.copy().standing();
  const Directory::State::Edit edit = [&](Editor& editor, Source& source) -> Result<> {
    // The checks were made on that state. Only a copy that is already read-only cannot have changed its identities.
    const bool is_same = source.manager != Uuid{} || editor.position() == start.position;
    if (source != start.source || !is_same) return error(Errc::slow_down, "the identities changed during the copy");
    source = next;
    return adopt(editor, pull.copy());
  };
  CO_TRY(co_await state_.write(edit));
  co_return pull.copy().standing();
}

Task<> Replication::leave() const {
  return state_.write([](Editor& editor, Source& source) -> Result<> {
    if (!is_shared(std::exchange(source, {}))) return {};
    erase_revocations(editor);
    editor.erase(record_key(RecordType::shared, kReadersId));
    editor.erase(record_key(RecordType::shared, kTokenKeyId));
    return {};
  });
}

Task<> Replication::set_blocked(std::string access_key, bool is_blocked) const {
  return state_.write([access_key = std::move(access_key), is_blocked](Editor& editor, Source&) -> Result<> {
    if (!is_blocked) {
      editor.erase(block_key(access_key));
      return {};
    }
    if (editor.key(access_key) == nullptr) {
      return client_error(Errc::no_such_entity, "This site has no access key " + access_key + ".");
    }
    return editor.apply(block_key(access_key), metadata::encode_value(Bytes{access_key}));
  });
}

Task<std::vector<std::string>> Replication::blocked_keys() const {
  CO_TRY_LET(const StoredSnapshotPtr snapshot, co_await state_.current());
  std::vector<std::string> keys;
  for (const Bytes* const each : snapshot->records().list<Bytes>(block_key({}))) keys.push_back(each->bytes);
  co_return keys;
}

}  // namespace firn::identity
