#include "control/contact.h"

#include <algorithm>
#include <utility>

#include "control/local_buckets.h"
#include "firn/metadata/entry_value.h"

namespace firn::replication {
namespace {

using metadata::EntryChange;

constexpr std::string_view kContactKind = "site-contact";
/// About 80 KiB in one entry.
constexpr std::size_t kHeadsMax = 2000;

Task<> change_contact(metadata::Client& client, EntryChange::Action action, const Uuid& peer, std::string value) {
  metadata::ChangeEntries command{.scope = metadata::kClusterScope};
  command.changes.push_back(
      {.action = action, .kind = std::string(kContactKind), .key = to_string(peer), .value = std::move(value)});
  return propose(client, std::move(command));
}

}  // namespace

Contact make_contact(UnixMs time_ms, const SiteView& peer, const SiteView& own) {
  Contact contact{.last_ms = time_ms};
  for (const metadata::BoundBucket& theirs : peer.summary().buckets) {
    const metadata::BoundBucket* ours = own.copy(theirs.binding.uuid);
    if (is_shadow(theirs) || (ours != nullptr && ours->head.sequence >= theirs.head.sequence)) continue;
    contact.truncated = contact.heads.size() == kHeadsMax;
    if (contact.truncated) break;
    contact.heads.push_back({theirs.binding.uuid, theirs.head.sequence, theirs.total_bytes});
  }
  return contact;
}

Task<> store_contact(metadata::Client& client, Uuid peer, Contact contact) {
  return change_contact(client, EntryChange::Action::put, peer, metadata::encode_value(contact));
}

Task<> forget_contact(metadata::Client& client, Uuid peer) {
  return change_contact(client, EntryChange::Action::remove, peer, {});
}

Task<Contact> read_contact(metadata::Client& client, Uuid peer) {
  const metadata::GetEntry query{
      .scope = metadata::kClusterScope, .kind = std::string(kContactKind), .key = to_string(peer)};
  CO_TRY_LET(const auto entry, co_await client.read(query));
  if (!entry) co_return Contact{};
  co_return metadata::decode_value<Contact>(entry->value);
}

std::optional<KnownLag> last_known_lag(const Contact& contact, const metadata::BoundBucket& own) {
  if (contact.last_ms == 0 || own.binding.sync) return std::nullopt;
  const auto head = std::ranges::find(contact.heads, own.binding.uuid, &Contact::Head::uuid);
  if (head == contact.heads.end()) return contact.truncated ? std::nullopt : std::optional(KnownLag{});
  return KnownLag{.changes = head->sequence - std::min(head->sequence, own.head.sequence),
                  .bytes = head->total_bytes - std::min(head->total_bytes, own.total_bytes)};
}

}  // namespace firn::replication
