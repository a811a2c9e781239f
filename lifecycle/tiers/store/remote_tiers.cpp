#include "firn/tiers/remote_tiers.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/runtime.h"
#include "firn/base/trace.h"
#include "firn/base/try.h"
#include "firn/outbound/session_cache.h"
#include "object_upload.h"
#include "probe.h"
#include "reader.h"
#include "registry.h"
#include "relocation.h"
#include "remote_versions.h"
#include "session.h"

namespace firn::tiers {
namespace {

Tier without_credentials(Tier tier) {
  tier.record.settings.access_key.clear();
  tier.record.settings.options.session_token.clear();
  tier.record.settings.secret_key.clear();
  return tier;
}

/// Only the name, if the settings are sealed under a missing master key.
Result<Tier> public_tier(const metadata::Entry& entry) {
  if (entry.value.empty()) return Tier{.name = entry.key};
  TRY_LET(Tier tier, decode(entry));
  return without_credentials(std::move(tier));
}

/// The objects of a tier cannot move with it.
Result<> check_replaceable(const Tier& old, const TierSettings& settings) {
  const TierSettings& kept = old.record.settings;
  if (kept.bucket == settings.bucket && kept.prefix == settings.prefix) return {};
  return client_error(Errc::invalid_request,
                      fmt::format("Tier {} is at {}/{}/{}. --replace cannot change its bucket or prefix.", old.name,
                                  kept.url, kept.bucket, kept.prefix));
}

/// Outside the groups' prefixes, which a sweep lists.
std::string marks_prefix(const Session& session) { return session.root() + "owner/"; }

std::string mark_name(const OwnerMark& mark) {
  return fmt::format("{:04x}-{:016x}-{}", mark.node.value, mark.sequence, to_string(mark.token));
}

std::optional<OwnerMark> parse_mark(std::string_view name) {
  constexpr std::size_t kSequenceAt = 5, kTokenAt = 22;
  OwnerMark mark;
  if (name.size() <= kTokenAt || !parse(name.substr(kTokenAt), mark.token)) return std::nullopt;
  std::from_chars(name.data(), name.data() + kSequenceAt, mark.node.value, 16);
  std::from_chars(name.data() + kSequenceAt, name.data() + kTokenAt, mark.sequence, 16);
  if (mark.sequence >> 63 != 0 || mark_name(mark) != name) return std::nullopt;
  return mark;
}

}  // namespace

struct RemoteTiers::State {
  State(Runtime& given_runtime, metadata::Client& given_metadata)
      : runtime(given_runtime), metadata(given_metadata), sessions(runtime) {}

  std::shared_ptr<Session> new_session(Tier tier) {
    return sessions.create(runtime.io(Runtime::current()).get_executor(), std::move(tier));
  }

  /// Reads the entry for every call, so that a change on any node applies at once.
  Task<std::shared_ptr<Session>> session(std::string name) {
    const auto entry = co_await kTierRegistry.read(metadata, name);
    if (entry.code() == Errc::not_found) sessions.forget(name);
    if (!entry) co_return entry.error();
    co_return sessions.find_or_open(name, entry->revision, [&]() -> Result<std::shared_ptr<Session>> {
      TRY_LET(Tier tier, decode(*entry));
      return new_session(std::move(tier));
    });
  }

  Runtime& runtime;
  metadata::Client& metadata;
  outbound::SessionCache<Session> sessions;
  DamageLog damage;
};

RemoteTiers::RemoteTiers(Runtime& runtime, metadata::Client& metadata)
    : state_(std::make_unique<State>(runtime, metadata)) {}

RemoteTiers::~RemoteTiers() = default;

void RemoteTiers::stop() { state_->sessions.stop(); }

Task<std::vector<std::string>> RemoteTiers::names() {
  CO_TRY_LET(const auto entries, co_await kTierRegistry.list(state_->metadata));
  std::vector<std::string> all;
  for (const metadata::Entry& entry : entries) all.push_back(entry.key);
  co_return all;
}

Task<std::vector<Tier>> RemoteTiers::tiers() {
  CO_TRY_LET(const auto entries, co_await kTierRegistry.list(state_->metadata));
  std::vector<Tier> all;
  for (const metadata::Entry& entry : entries) {
    CO_TRY_LET(Tier tier, public_tier(entry));
    all.push_back(std::move(tier));
  }
  co_return all;
}

Task<Tier> RemoteTiers::find(const std::string& tier) {
  CO_TRY_LET(const metadata::Entry entry, co_await kTierRegistry.read(state_->metadata, tier));
  co_return public_tier(entry);
}

Task<Tier> RemoteTiers::add(const std::string& tier, const TierSettings& settings, bool replace,
                            std::function<Task<>()> admit) {
  CO_TRY_LET(const TierSettings normal, normalize(tier, settings));
  CO_TRY_LET(const metadata::Entry entry, co_await kTierRegistry.prepare_write(state_->metadata, tier, replace));
  const bool exists = entry.revision != metadata::kAbsent;
  Tier added{.name = tier};
  if (!entry.value.empty()) {
    CO_TRY_LET(added, decode(entry));
    CO_TRY(check_replaceable(added, normal));
  } else {
    CO_TRY_LET(const metadata::MapRecord map, co_await state_->metadata.cluster_map());
    added.record.cluster = map.cluster;
    added.record.added_ms = system_clock_source().now_unix_ms();
  }
  // Also if the former location cannot be read.
  const bool relocates = exists && added.record.settings.url != normal.url;
  added.record.settings = normal;
  const auto session = state_->new_session(added);
  CO_TRY_LET(added.record.checksum, co_await probe(*session, state_->metadata, std::nullopt));
  if (relocates) CO_TRY(co_await check_has_objects(*session, state_->metadata));
  // Also for an existing tier, which an interrupted removal may have closed.
  CO_TRY(co_await admit());
  CO_TRY(co_await kTierRegistry.write(state_->metadata, entry, metadata::encode_value(added.record)));
  log::info("{} tier {} at {}/{}/{}", exists ? "changed" : "added", tier, normal.url, normal.bucket, normal.prefix);
  if (relocates) CO_TRY(co_await finish_relocation(*session, state_->metadata));
  co_return without_credentials(std::move(added));
}

Task<Tier> RemoteTiers::check(const std::string& tier) {
  CO_TRY_LET(const auto session, co_await state_->session(tier));
  CO_TRY(co_await probe(*session, state_->metadata, session->tier().record.checksum));
  co_return without_credentials(session->tier());
}

Task<> RemoteTiers::erase(const std::string& tier) {
  CO_TRY(co_await kTierRegistry.remove(state_->metadata, tier));
  state_->sessions.forget(tier);
  log::info("removed tier {}", tier);
  co_return Unit{};
}

Task<> RemoteTiers::upload(const TierUpload& upload) {
  if (upload.payload_bytes == 0 || upload.payload_bytes > kTierObjectBytesMax ||
      upload.contents.size() > kContentsBytesMax) {
    co_return error(Errc::internal, "a tier object is empty or too large");
  }
  CO_TRY_LET(const auto session, co_await state_->session(upload.tier));
  const std::string key = session->key_of(upload.object);
  ObjectUpload object(*session, upload, key);
  Result<> done = co_await trace::spanned("tier write", object.put(session->tier().record.checksum));
  if (done) done = co_await trace::spanned("tier read", object.read_back());
  if (done) co_return done;
  if (std::optional<Error> failure = object.payload_failure()) {
    if (failure->code == Errc::not_found) failure->code = Errc::source_changed;
    co_return *failure;
  }
  co_return session->report(done.error(), key);
}

std::unique_ptr<objects::ObjectReader> RemoteTiers::read(const metadata::Tiered& location, ByteRange range) {
  return make_reader([state = state_.get(), tier = location.tier] { return state->session(tier); }, location, range,
                     state_->damage);
}

Task<std::string> RemoteTiers::recheck_damage(const std::string& tier) {
  constexpr std::uint64_t kRereadBytes = 1 << 20;  // More than the buffer of the read that failed.
  for (const metadata::TierSlice& slice : state_->damage.list(tier)) {
    const metadata::ListTierReferences query{metadata::group_scope(metadata::group_of_tier_object(slice.object)),
                                             slice.object};
    CO_TRY_LET(const auto references, co_await state_->metadata.read(query));
    const metadata::Tiered location{.tier = tier, .slices = {slice}};
    const auto reader = read(location, {0, references.empty() ? 0 : std::min(slice.length, kRereadBytes)});
    Result<ByteView> bytes = co_await reader->next();
    while (bytes && !bytes->empty()) bytes = co_await reader->next();
    if (bytes.code() == Errc::corrupt) co_return bytes.error().detail;
    if (!bytes) co_return bytes.error();
    state_->damage.remove(tier, slice.object);
  }
  co_return std::string();
}

Task<TierContents> RemoteTiers::read_contents(const std::string& tier, const Uuid& object) {
  CO_TRY_LET(const auto session, co_await state_->session(tier));
  const std::string key = session->key_of(object);
  auto contents = co_await fetch_contents(session->writes(), key, object);
  if (!contents) co_return session->report(contents.error(), key);
  co_return contents;
}

Task<> RemoteTiers::remove(const std::string& tier, const Uuid& object) {
  CO_TRY_LET(const auto session, co_await state_->session(tier));
  const std::string key = session->key_of(object);
  const auto removed = co_await remove_all_versions(session->writes(), key);
  if (!removed) co_return session->report(removed.error(), key);
  co_return Unit{};
}

Task<TierListing> RemoteTiers::list(const std::string& tier, metadata::GroupId group, std::optional<std::string> next) {
  CO_TRY_LET(const auto session, co_await state_->session(tier));
  const std::string prefix = session->group_prefix(group), token = next.value_or("");
  const auto page = co_await list_remote(session->writes(), prefix, token);
  if (!page) co_return session->report(page.error(), prefix);
  TierListing listing;
  for (const outbound::S3Entry& entry : page->entries) {
    Uuid object;
    const bool ours = entry.key.starts_with(prefix) && parse(entry.key.substr(prefix.size()), object) &&
                      session->key_of(object) == entry.key;
    if (ours) listing.objects.push_back(object);
  }
  std::ranges::sort(listing.objects);
  listing.objects.erase(std::unique(listing.objects.begin(), listing.objects.end()), listing.objects.end());
  if (page->next) listing.next = page->next->token;
  co_return listing;
}

Task<> RemoteTiers::write_mark(const std::string& tier, const OwnerMark& mark) {
  CO_TRY_LET(const auto session, co_await state_->session(tier));
  const std::string key = marks_prefix(*session) + mark_name(mark);
  const auto written = co_await put_text(*session, key, mark.token, "Firn owner mark\n");
  if (!written) co_return session->report(written.error(), key);
  co_return Unit{};
}

Task<> RemoteTiers::remove_mark(const std::string& tier, const OwnerMark& mark) {
  CO_TRY_LET(const auto session, co_await state_->session(tier));
  const std::string key = marks_prefix(*session) + mark_name(mark);
  const auto removed = co_await remove_all_versions(session->writes(), key);
  if (!removed) co_return session->report(removed.error(), key);
  co_return Unit{};
}

Task<std::vector<OwnerMark>> RemoteTiers::list_marks(const std::string& tier) {
  constexpr std::size_t kMarkEntriesMax = 10'000;
  CO_TRY_LET(const auto session, co_await state_->session(tier));
  const std::string prefix = marks_prefix(*session);
  std::vector<OwnerMark> marks;
  std::size_t entries = 0;
  for (std::string token; entries < kMarkEntriesMax;) {
    const auto page = co_await list_remote(session->writes(), prefix, token);
    if (!page) co_return session->report(page.error(), prefix);
    for (const outbound::S3Entry& entry : page->entries) {
      const auto mark = entry.key.starts_with(prefix) ? parse_mark(entry.key.substr(prefix.size())) : std::nullopt;
      if (mark && (marks.empty() || marks.back() != *mark)) marks.push_back(*mark);
    }
    if (!page->next) co_return marks;
    entries += page->entries.size() + 1;
    token = page->next->token;
  }
  co_return session->report(error(Errc::io_error, "too many keys under " + prefix), prefix);
}

}  // namespace firn::tiers
