#include "groups/group_backup.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "firn/metadata/entries.h"
#include "groups/groups_node.h"
#include "groups/on_drives.h"
#include "query/query.h"
#include "server/backup.h"

namespace firn::metadata {
namespace {

/// Buckets are made and drives go out at people's pace: a second try nearly always does.
constexpr int kBackupAttemptsMax = 50;
constexpr std::chrono::milliseconds kPause{100};

/// Changes when a key is added.
Task<Revision> newest_key_revision(Client& client) {
  Revision newest = kAbsent;
  for (ListEntries query{.scope = kClusterScope, .kind = kWrappedKeyKind};;) {
    CO_TRY_LET(const Page<Entry> page, co_await client.read(query));
    for (const Entry& entry : page.rows) newest = std::max(newest, entry.revision);
    if (!page.truncated) co_return newest;
    query.start_after = page.rows.back().key;
  }
}

}  // namespace

Result<bool> fit_together(const std::vector<const Reader*>& groups) {
  TRY_LET(const MapRecord map, query::cluster_map(*groups.front()));
  TRY_LET(const std::vector<Bucket> named, query::all_buckets(*groups.front()));
  std::map<std::string, BucketId> names;
  for (const Bucket& bucket : named) names.emplace(bucket.name, bucket.id);
  for (std::size_t group = 1; group < groups.size(); ++group) {
    const Result<MapRecord> copy = query::cluster_map(*groups[group]);
    if (!copy && copy.code() != Errc::not_found) return copy.error();
    if (!copy || copy->version != map.version) return false;
    TRY_LET(const std::vector<Bucket> buckets, query::all_buckets(*groups[group]));
    for (const Bucket& bucket : buckets) {
      const auto name = names.find(bucket.name);
      if (name == names.end() || name->second != bucket.id) return false;
    }
  }
  return true;
}

/// Runs on one thread, because the states' locks belong to the thread that took them.
Result<bool> GroupsNode::try_backup(const std::filesystem::path& file) {
  TRY_LET(const Revision keys_before, wait_on(runtime_.io(0), newest_key_revision(client())));
  // Group 0 first: a change that it records was made in the other groups earlier.
  std::vector<std::unique_ptr<LocalNode::HeldState>> held;
  std::vector<const Reader*> groups;
  for (const auto& node : nodes_) {
    TRY_LET(std::unique_ptr<LocalNode::HeldState> state, node->hold_state());
    groups.push_back(&state->reader);
    held.push_back(std::move(state));
  }
  TRY_LET(const bool fits, fit_together(groups));
  if (!fits) return false;
  // A later group may use a key that was stored after group 0's snapshot. The read must not wait under the locks.
  auto keys_after = begin_on(runtime_.io(0), newest_key_revision(client()));
  const Result<> written = write_backup(groups, file);
  held.clear();
  const bool has_all_keys = keys_after.get().value_or(keys_before + 1) == keys_before;
  TRY(written);
  std::error_code ignored;  // The next attempt then reports that the file exists.
  if (!has_all_keys) std::filesystem::remove(file, ignored);
  return has_all_keys;
}

Task<> GroupsNode::backup(std::filesystem::path file) {
  for (int attempt = 0; attempt < kBackupAttemptsMax; ++attempt) {
    CO_TRY_LET(const bool written,
               co_await run_blocking<bool>(runtime_, [&] { return try_backup(file); }, Pool::long_tasks));
    if (written) co_return Unit{};
    co_await async_sleep(kPause);
  }
  co_return client_error(Errc::slow_down, "Buckets or drives kept changing during the backup. Try again later.");
}

Result<> restore_groups(Runtime& runtime, Node::ClusterOptions options, const std::filesystem::path& backup,
                        const Node::MapEdit& change_map) {
  TRY_LET(const BackupHeader header, read_backup_header(backup));
  const std::uint16_t saved = header.groups;
  options.groups = std::max(options.groups, saved);
  NewGroup added{.feature_level = header.feature_level};
  if (options.groups > saved) {
    TRY_LET(const Node::BackupSummary summary, summarise_backup(backup));
    added.map = summary.map;
  }
  if (Node::groups_on(options.local.drives) != 0)
    return error(Errc::already_exists, "the drives already contain metadata");
  TRY(settle_groups(options.local.drives, options.groups));
  const Clock& clock = options.local.clock != nullptr ? *options.local.clock : system_clock_source();
  const UnixMs now = clock.now_unix_ms();  // One time for all epoch bumps keeps the groups' maps equal.
  // Group 0 is the last: where it is, all are.
  for (std::uint16_t group = options.groups; group-- > 0;) {
    ClusterNode node(runtime, options_of_group(options, GroupId{group}), {});
    TRY(node.restore([&](RocksStore& store) {
      return group < saved ? read_backup(store, backup, GroupId{group}, now, change_map)
                           : begin_group(store, GroupId{group}, added, now, change_map);
    }));
  }
  return {};
}

}  // namespace firn::metadata
