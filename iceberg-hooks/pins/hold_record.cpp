#include "firn/iceberg/hold_record.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/metadata/entries.h"
#include "firn/metadata/entry_value.h"

namespace firn::iceberg {
namespace {

using ClientState = TableClient::State;

constexpr std::size_t kClientsMax = 32;
/// A client that has appended this often in a row is a stream, and its reads announce no statement.
constexpr std::uint32_t kStreamAppends = 5;
/// A read that changes nothing else is stored this often in a writer pause.
constexpr int kStoredReadsPerPause = 8;
constexpr int kHoldEditsMax = 20;

TableClient* find_client(HoldRecord& record, const Sighting& sighting, bool is_scan) {
  const auto found = std::ranges::find_if(record.clients, [&](const TableClient& each) {
    return each.name == sighting.client && (each.state == ClientState::scanning) == is_scan &&
           (!is_scan || each.application == sighting.application);
  });
  return found == record.clients.end() ? nullptr : &*found;
}

TableClient& ensure_client(HoldRecord& record, const Sighting& sighting, bool is_scan = false) {
  if (TableClient* known = find_client(record, sighting, is_scan)) return *known;
  auto& clients = record.clients;
  if (clients.size() >= kClientsMax) clients.erase(std::ranges::min_element(clients, {}, &TableClient::seen_ms));
  return clients.emplace_back(TableClient{sighting.client, is_scan ? sighting.application : "",
                                          is_scan ? ClientState::scanning : ClientState::appending, sighting.now,
                                          sighting.now});
}

void note_read(const HoldRecord& record, const Sighting& read, TableClient& client) {
  const UnixMs step = record.writer_pause_ms / kStoredReadsPerPause, unseen = std::abs(read.now - client.seen_ms);
  const bool is_stream = client.state == ClientState::appending && client.appends == kStreamAppends;
  if (is_stream && read.now - read.commit_ms < step) return;
  const TableClient before = client;
  if (unseen > std::max(record.quiet_period_ms, record.writer_pause_ms) + client.extra_ms) {
    client.session_ms = read.now;
    client.appends = 0;
  }
  if (client.state == ClientState::idle && client.appends < kStreamAppends) client.state = ClientState::loaded;
  const bool renews = read.now <= client.session_ms + kRenewalsMax * record.quiet_period_ms + client.extra_ms;
  const bool may_change = client.state >= ClientState::loaded || client.appends < kStreamAppends;
  if (renews && may_change) client.sequence_number = read.sequence_number;
  if (unseen >= step || client != before) client.seen_ms = read.now;
}

void note_append(TableClient& client) {
  if (client.appends == kStreamAppends) return;
  if (client.state == ClientState::appending) client.sequence_number = 0;
  if (++client.appends == kStreamAppends && client.state == ClientState::loaded) client.state = ClientState::idle;
}

void note_row_scan(const HoldRecord& record, const Sighting& scan, TableClient& row) {
  if (std::abs(scan.now - row.seen_ms) > kStatementPeriodsMax * record.quiet_period_ms) row.session_ms = scan.now;
  row.seen_ms = scan.now;
  row.sequence_number = std::max(row.sequence_number, scan.base_sequence_number);
}

void begin_session(const Sighting& sighting, ClientState state, TableClient& client) {
  client.state = state;
  client.session_ms = client.seen_ms = sighting.now;
  client.sequence_number = sighting.sequence_number;
  client.appends = 0;
}

}  // namespace

void HoldRecord::note(const Sighting& sighting) {
  using enum Sighting::Kind;
  if (writer_pause_ms == 0) return;
  if (sighting.kind == read) {
    if (TableClient* known = find_client(*this, sighting, false)) note_read(*this, sighting, *known);
    return;
  }
  TableClient& client = ensure_client(*this, sighting);
  if (sighting.kind == append) return note_append(client);
  if (sighting.kind == change) {
    begin_session(sighting, ClientState::idle, client);
    yield_until_ms = 0;
    client.changed_sequence_number = sighting.sequence_number;
    client.extra_ms -= client.extra_ms / 16;
    std::erase_if(clients, [&](const TableClient& each) {
      return each.state == ClientState::scanning && each.name == sighting.client &&
             (each.application.empty() || each.application == sighting.application);
    });
    return;
  }
  // Java sends its reports in the background, so one can arrive after its statement's commit.
  if (sighting.base_sequence_number < client.changed_sequence_number) return;
  if (sighting.kind == row_scan) return note_row_scan(*this, sighting, ensure_client(*this, sighting, true));
  if (client.state == ClientState::retrying && sighting.now - client.session_ms < kYieldMaxMs) {
    yield_until_ms = sighting.now + kYieldMaxMs;
  }
  begin_session(sighting, ClientState::retrying, client);
  const UnixMs needed = std::min(2 * (sighting.now - sighting.commit_ms), kStatementPeriodsMax * quiet_period_ms);
  client.extra_ms = std::max(client.extra_ms, needed);
}

Task<HoldRecord> read_hold_record(metadata::Client& client, BucketId scope, std::string table) {
  const metadata::GetEntry query{scope, std::string(HoldRecord::kKind), std::move(table)};
  CO_TRY_LET(const auto entry, co_await client.read(query));
  co_return entry ? metadata::decode_value<HoldRecord>(entry->value) : HoldRecord();
}

Task<> edit_hold_record(metadata::Client& client, BucketId scope, std::string table,
                        std::function<Result<>(HoldRecord&)> edit) {
  const metadata::GetEntry query{scope, std::string(HoldRecord::kKind), std::move(table)};
  for (Retry retry(kHoldEditsMax);;) {
    CO_TRY_LET(const auto entry, co_await client.read(query));
    CO_TRY_LET(const HoldRecord stored, entry ? metadata::decode_value<HoldRecord>(entry->value) : HoldRecord());
    HoldRecord edited = stored;
    CO_TRY(edit(edited));
    if (edited == stored) co_return Unit{};
    metadata::ChangeEntries command{.scope = scope};
    command.changes.push_back({metadata::EntryChange::Action::put, query.kind, query.key,
                               metadata::encode_value(edited), entry ? entry->revision : metadata::kAbsent});
    const auto changed = co_await client.execute(std::move(command));
    if (changed) co_return Unit{};
    if (!retry.again_on(changed, Errc::revision_mismatch)) co_return changed.error();
  }
}

}  // namespace firn::iceberg
