#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "client/admission.h"
#include "firn/volume/drive_service.h"
#include "remote/peer.h"

namespace firn::volume {

/// One opening of a drive on another node.
///
/// Threads, durability: as DriveService.
class PeerDrive final : public DriveService {
 public:
  PeerDrive(std::shared_ptr<Peer> peer, const wire::ServedDrive& drive);

  DriveIndex index() const override { return index_; }
  Task<> append(Append request) override;
  Task<> sync() override;
  Task<> append_synced(Append request) override;
  Task<RecordBytes> read(RecordKey key, ByteRange range) override;
  Task<> remove(std::vector<ExtentId> extents) override;
  Task<> sync_index() override;
  Task<std::vector<RecordInfo>> list(RecordKey after, std::size_t limit) override;
  Task<> raise_epoch(SetId set, SetEpoch epoch) override;
  Task<DriveUsage> usage() override;

 private:
  wire::DriveRequest target() const { return {.drive = index_, .opening = opening_}; }
  Task<> send_record(wire::FrameKind kind, Append request);
  /// Sends a request whose only argument is the drive.
  Task<> ask_plainly(wire::FrameKind kind);
  /// Sends the call once admitted, and retries while the peer reports that the drive is overloaded.
  Task<> ask(Call& call, std::uint64_t record_bytes);
  Error broken() const;

  const std::shared_ptr<Peer> peer_;
  const DriveIndex index_;
  const std::uint64_t opening_;
  /// Limits this node's requests in flight to the drive. Shared with wake-ups posted to other threads.
  const std::shared_ptr<Admission> turns_;
  /// Its node is of a release that appends and syncs in two steps. Another release is another opening.
  std::atomic<bool> syncs_apart_{false};
};

}  // namespace firn::volume
