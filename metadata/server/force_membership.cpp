#include <fcntl.h>

#include <algorithm>

#include "apply/leap.h"
#include "firn/base/try.h"
#include "firn/metadata/node.h"
#include "groups/force_groups.h"
#include "groups/on_drives.h"
#include "server/membership.h"
#include "server/stopped_log.h"

namespace firn::metadata {
namespace {

/// A node that runs has its drives locked.
Result<std::vector<PosixFile>> lock(const std::vector<Node::Drive>& drives) {
  std::vector<PosixFile> locks;
  for (const auto& drive : drives) {
    auto file = PosixFile::open(drive.directory / "meta" / "lock", O_RDWR);
    if (!file) return error(Errc::not_found, drive.directory.string() + " holds no metadata");
    TRY(file->lock());
    locks.push_back(*std::move(file));
  }
  return locks;
}

/// Reads a group's Raft state, and checks that its membership can be forced.
Result<Node::ForcedMembership::Group> look(const RaftLog& log) {
  std::vector<std::uint64_t> voters;
  TRY_LET(const auto standpoint, log.standpoint(voters));
  if (log.recovered().last == 0) return error(Errc::invalid_argument, "the metadata log is empty");
  if (log.recovered().pending != 0) {
    return error(Errc::invalid_argument,
                 "the node stopped while installing a snapshot: start it once to finish the installation");
  }
  Node::ForcedMembership::Group group{.voters = {}, .committed = standpoint.committed, .last = standpoint.last};
  for (const auto voter : voters) group.voters.push_back(node_of(voter));
  return group;
}

}  // namespace

Result<StoppedLog> open_stopped(const Node::Options& options) {
  StoppedLog stopped;
  TRY_LET(stopped.locks, lock(options.drives));
  TRY_LET(stopped.set,
          LogSet::open({.drives = options.drives, .drive_count = options.drive_count, .losses = options.losses}));
  if (stopped.set->fresh()) return error(Errc::not_found, "the drives hold no metadata");
  TRY_LET(stopped.log,
          RaftLog::open(*stopped.set, stopped.set->present_members(), {.file_bytes = options.log_file_bytes}, {}));
  if (stopped.log->recovered().member == 0) return error(Errc::not_found, "the drives hold no cluster metadata log");
  return stopped;
}

Result<> stand_alone(const Node::Options& options, UnixMs now, std::string_view leap) {
  TRY_LET(const StoppedLog stopped, open_stopped(options));
  TRY(stopped.log->stand_alone(now, leap));
  return stopped.set->outrank(now);  // A drive that is missing may turn up later.
}

Result<Node::ForcedMembership> Node::force_membership(Runtime& runtime, const Options& options, bool force) {
  ClusterOptions all{.local = options, .node = {}, .cluster = {}};
  all.groups = std::max<std::uint16_t>(groups_on(options.drives), 1);
  ForcedMembership outcome;
  for (GroupId group; group.value < all.groups; ++group.value) {
    TRY_LET(const StoppedLog stopped, open_stopped(options_of_group(all, group).local));
    TRY_LET(ForcedMembership::Group found, look(*stopped.log));
    outcome.groups.push_back(std::move(found));
    all.node = outcome.node = node_of(stopped.log->member());
  }
  if (!force) return outcome;
  if (all.groups > 1) {
    TRY_LET(outcome.renamed, force_groups(runtime, all));
    return outcome;
  }
  const Clock& clock = options.clock != nullptr ? *options.clock : system_clock_source();
  const UnixMs now = clock.now_unix_ms();
  TRY(stand_alone(options, now, encode_leap({.now = now, .agreement = std::nullopt})));
  return outcome;
}

}  // namespace firn::metadata
