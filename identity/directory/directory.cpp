#include "firn/identity/directory.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <utility>

#include "firn/base/aead.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sites.h"
#include "revocations.h"
#include "state.h"
#include "web_sessions.h"

namespace firn::identity {
namespace {

namespace asio = boost::asio;

/// Only writers on different nodes collide, and one of them always wins.
constexpr int kWriteAttemptsMax = 100;

Error managed_elsewhere(const std::string& site) {
  return client_error(Errc::read_only_replica,
                      "Site " + site + " manages users, keys and policies. Send the request there.");
}

/// Returns the conditions under which that stays true until the commit.
Task<std::vector<metadata::EntryChange>> expect_managed_here(metadata::Client& client, const Source& source) {
  std::vector<metadata::EntryChange> conditions;
  if (source.history != Uuid{}) {
    // The home moves before the directory learns of it.
    const metadata::GetEntry query{.kind = std::string(metadata::kHomeKind)};
    CO_TRY_LET(const auto entry, co_await client.read(query));
    if (entry) {
      CO_TRY_LET(const metadata::SiteRef home, metadata::decode_value<metadata::SiteRef>(entry->value));
      co_return managed_elsewhere(home.name);
    }
    conditions.push_back({.kind = query.kind, .expected = metadata::kAbsent});
  }
  if (source.manager != Uuid{}) co_return managed_elsewhere(source.manager_name);
  co_return conditions;
}

/// New token keys are created when they are needed. A copy is read again as a whole, which brings the shared one.
void forget_token_keys(Editor& editor, Source& source) {
  editor.erase(record_key(RecordType::shared, kTokenKeyId));
  editor.erase(record_key(RecordType::local, kTokenKeyId));
  source.peer = {};
}

/// The next snapshot would have a configured provider again, also in place of a stored one with its URL.
Result<> check_configured_remain(const Editor& editor, const Server& server) {
  for (const RecordPtr& record : server.providers) {
    const auto& provider = std::get<OidcProvider>(record->value);
    if (editor.records().find(provider_index(provider.account, provider.url)) != nullptr) continue;
    return client_error(Errc::delete_conflict,
                        "The variable MINIO_IDENTITY_OPENID_CONFIG_URL sets the provider " + provider.url +
                            ". Remove the provider's variables on every node, and restart the nodes.");
  }
  return {};
}

/// Release 0.3.0 would accept an ended session, and ignore a group's Deny.
Result<> check_web_level(const Editor& editor, std::uint32_t level) {
  constexpr std::uint32_t kLevelOfWebUsers = 4;
  if (level >= kLevelOfWebUsers) return {};
  for (const RecordChange& change : editor.changes()) {
    const auto* const provider = editor.records().get<OidcProvider>(change.key);
    if (is_ending(change.key) ||
        (provider != nullptr && (!provider->group_claim.empty() || !provider->clients.empty()))) {
      return client_error(Errc::feature_level_required,
                          "This request needs feature level 4. Upgrade all nodes, then run `firn raise-level`.");
    }
  }
  return {};
}

Result<> check_limits(const View& view, const Session& session) {
  for (const Session::Limit& limit : session.limits) {
    if (!limit.document.empty()) TRY(policy::Policy::parse(limit.document, policy::Kind::identity));
    for (const std::string& arn : limit.policy_arns) {
      if (view.policy(arn) != nullptr) continue;
      return client_error(Errc::malformed_policy, "Policy " + arn + " does not exist or is not attachable.");
    }
  }
  return {};
}

}  // namespace

asio::awaitable<Turn::Held> Turn::take_or_wait() {
  const auto executor = co_await asio::this_coro::executor;
  std::shared_ptr<asio::steady_timer> timer;
  {
    const std::lock_guard lock(queue_->mutex);
    if (!std::exchange(queue_->is_taken, true))
      co_return Held(queue_.get(), [queue = queue_](void*) { release(*queue); });
    timer = std::make_shared<asio::steady_timer>(executor, asio::steady_timer::time_point::max());
    queue_->waiters.push_back(timer);
  }
  boost::system::error_code woken;
  co_await timer->async_wait(asio::redirect_error(asio::use_awaitable, woken));
  co_return Held();
}

void Turn::release(Queue& queue) {
  std::vector<std::shared_ptr<asio::steady_timer>> waiters;
  {
    const std::lock_guard lock(queue.mutex);
    queue.is_taken = false;
    waiters.swap(queue.waiters);
  }
  for (const auto& timer : waiters) {
    asio::post(timer->get_executor(), [timer] { timer->expires_at(asio::steady_timer::time_point::min()); });
  }
}

Result<> replace_token_key(Editor& editor, RecordType type) {
  return editor.store(type, kTokenKeyId, Bytes{aead_key()});
}

StoredSnapshotPtr Directory::State::known(std::uint64_t wanted) const {
  const std::lock_guard lock(mutex);
  return generation >= wanted ? snapshot : nullptr;
}

Task<StoredSnapshotPtr> Directory::State::refreshed() {
  const std::uint64_t wanted = client.generation(metadata::Watched::identity);
  std::unique_lock lock(mutex);
  const std::uint64_t failures_before = failures;
  Turn::Held turn;
  while (true) {
    if (snapshot && generation >= wanted) co_return snapshot;
    // Waiters share a failure. Otherwise each would wait for the timeouts of all before it.
    if (failures != failures_before) co_return last_failure;
    if (turn) break;
    lock.unlock();
    turn = co_await refreshing.take_or_wait();
    lock.lock();
  }
  const StoredSnapshotPtr old = snapshot;
  lock.unlock();
  // Read before the entries, so that the snapshot has at least the changes of this generation.
  const std::uint64_t reached = client.generation(metadata::Watched::identity);
  Task<Stored> read = old ? follow_directory(client, old->stored()) : load_directory(client);
  Result<Stored> stored = co_await std::move(read);
  lock.lock();
  if (!stored) {
    ++failures;
    last_failure = std::move(stored).error();
    co_return last_failure;
  }
  if (stored->restored != metadata::kAbsent && !old) {
    log::warn(
        "identity: the metadata was restored, so all sessions have ended; repeat any later revocation of users, keys "
        "or policies");
  }
  snapshot = std::make_shared<const StoredSnapshot>(*std::move(stored), server);
  generation = reached;
  co_return snapshot;
}

Task<StoredSnapshotPtr> Directory::State::current() {
  if (client.needs_barrier()) CO_TRY(co_await client.barrier());
  co_return co_await refreshed();
}

Task<> Directory::State::try_write(const Edit& edit, Writer writer) {
  CO_TRY_LET(const StoredSnapshotPtr base, co_await refreshed());
  const Head& head = base->stored().head;
  Commit transaction{.source = head.source, .now = server.clock.now_unix_ms()};
  if (writer == Writer::manager) {
    CO_TRY_LET(transaction.conditions, co_await expect_managed_here(client, head.source));
  }
  Editor editor(base->records(), head.position, transaction.now, server.root_access_key);
  const bool is_restored = base->stored().restored != metadata::kAbsent;
  if (is_restored) forget_token_keys(editor, transaction.source);
  CO_TRY(edit(editor, transaction.source));
  transaction.changes = editor.changes();
  if (transaction.changes.empty() && transaction.source == head.source && !is_restored) co_return Unit{};
  co_return co_await commit(client, base->stored(), std::move(transaction));
}

Task<> Directory::State::write(Edit edit, Writer writer) {
  // Before the queue, so that requests do not wait for each other's timeouts while there is no leader.
  if (client.needs_barrier()) CO_TRY(co_await client.barrier());
  Turn::Held turn;
  while (!turn) turn = co_await writing.take_or_wait();
  for (Retry retry(kWriteAttemptsMax, kConflictBackoff);;) {
    // This node has applied the command that it lost against, so a retry needs no further barrier.
    const Result<> written = co_await try_write(edit, writer);
    if (written.code() != Errc::revision_mismatch) co_return written;
    if (!retry.again()) co_return error(Errc::slow_down, "too many concurrent changes of identities");
    CO_TRY(co_await retry.pause());
  }
}

Task<StoredSnapshotPtr> Directory::State::with_token_key(RecordType type) {
  const bool is_local = type == RecordType::local;
  CO_TRY_LET(StoredSnapshotPtr found, co_await refreshed());
  if (!(is_local ? found->token_keys().local : found->token_keys().shared).empty()) co_return found;
  const Edit create = [type](Editor& editor, Source&) -> Result<> {
    if (has_token_key(editor.records(), type)) return {};
    return replace_token_key(editor, type);
  };
  const Writer writer = is_local ? Writer::any_site : Writer::manager;
  CO_TRY(co_await write(create, writer));
  co_return co_await refreshed();
}

Directory::Directory(metadata::Client& metadata, const Clock& clock, std::string root_access_key,
                     std::string root_secret_key, std::vector<OidcProvider> configured) {
  std::string digest = hmac_sha256(root_secret_key, root_access_key);
  Server server{clock, std::move(root_access_key), std::move(digest)};
  for (OidcProvider& provider : configured) {
    constexpr std::size_t kIdDigits = 17;
    provider.account = kDefaultAccount;
    provider.id = "CONF" + to_hex(sha256(as_bytes(provider.discovery_url))).substr(0, kIdDigits);
    provider.is_configured = true;
    std::string key = record_key(RecordType::provider, provider.id);
    server.providers.push_back(std::make_shared<const Record>(
        Record{.key = std::move(key), .value = std::move(provider), .is_built_in = true}));
  }
  state_ = std::make_unique<State>(metadata, std::move(server));
}

Directory::~Directory() = default;

SnapshotPtr Directory::cached() const {
  struct Cached {
    std::uint64_t directory = 0, generation = 0;
    SnapshotPtr snapshot;
  };
  thread_local Cached last;
  const std::uint64_t wanted = state_->client.generation(metadata::Watched::identity);
  if (last.directory == state_->serial && last.generation == wanted) return last.snapshot;
  const StoredSnapshotPtr found = state_->known(wanted);
  if (!found) return nullptr;
  // The alias has a reference count of its own, so threads do not contend for the snapshot's.
  last = {state_->serial, wanted, SnapshotPtr(std::make_shared<const StoredSnapshotPtr>(found), found.get())};
  return last.snapshot;
}

Task<SnapshotPtr> Directory::after_barrier() {
  if (SnapshotPtr found = cached()) co_return found;
  CO_TRY_LET(StoredSnapshotPtr found, co_await state_->refreshed());
  co_return SnapshotPtr(std::move(found));
}

Task<SnapshotPtr> Directory::current() {
  if (state_->client.needs_barrier()) CO_TRY(co_await state_->client.barrier());
  co_return co_await after_barrier();
}

Task<> Directory::change(std::function<Result<>(Transaction&)> edit) {
  const auto recorded = [this, edit = std::move(edit)](Editor& editor, Source& source) -> Result<> {
    TRY(edit(editor));
    TRY(editor.check_invariants());
    TRY(check_configured_remain(editor, state_->server));
    TRY(check_web_level(editor, state_->client.applied_feature_level()));
    return source.history != Uuid{} ? record_revocations(editor) : Result<>();
  };
  return state_->write(recorded, Writer::manager);
}

Task<> Directory::record_configured() {
  CO_TRY_LET(const StoredSnapshotPtr snapshot, co_await state_->current());
  if (state_->server.providers.empty() && !has_configured_clients(snapshot->records())) co_return Unit{};
  const State::Edit edit = [this](Editor& editor, Source&) {
    return record_configured_clients(editor, state_->server.providers);
  };
  co_return co_await state_->write(edit);
}

Task<TemporaryCredentials> Directory::issue(Session session) {
  if (state_->client.needs_barrier()) CO_TRY(co_await state_->client.barrier());
  co_return co_await issue_after_barrier(std::move(session));
}

Task<TemporaryCredentials> Directory::issue_after_barrier(Session session) {
  if (session.expires_ms <= 0) co_return error(Errc::internal, "a session has no expiry");
  const bool is_local = session.subject == Subject::server_root || session.parent_key == state_->server.root_access_key;
  const RecordType type = is_local ? RecordType::local : RecordType::shared;
  CO_TRY_LET(const StoredSnapshotPtr snapshot, co_await state_->with_token_key(type));
  CO_TRY(check_limits(*snapshot, session));
  CO_TRY(snapshot->resolve(session));
  std::string mark = snapshot->mark_of(session.parent_key);
  co_return seal_token({std::move(session), std::move(mark)}, snapshot->token_keys(), is_local);
}

}  // namespace firn::identity
