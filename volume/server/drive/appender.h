#pragma once

#include <memory>
#include <optional>

#include "server/call_counter.h"
#include "server/drive/epochs.h"
#include "server/drive/flusher.h"
#include "server/drive/segment_supply.h"

namespace firn::volume {

/// Space for one record in an open segment.
struct Reserved {
  std::shared_ptr<OpenSegment> segment;
  OpenSegment::Place place;
};

/// Reserves space in the lanes and writes the clients' records. It prepares a lane's next segment ahead of need.
///
/// Threads: any I/O thread.
class Appender {
 public:
  Appender(DriveCore& core, const RecordIndex& index, const DriveEpochs& epochs, Flusher& flusher,
           SegmentSupply& supply)
      : core_(core), index_(index), epochs_(epochs), flusher_(flusher), supply_(supply) {}

  Task<> append(Append request);
  CallCount calls() const { return appends_.read(); }

  /// Waits for room. `request` is null for a record that is only moved.
  Task<Reserved> reserve(Lane& lane, std::uint64_t record_bytes, const Append* request);
  /// Fences the drive, or abandons the segment if there is no space. Requires the mutex.
  Error write_failed(Lane& lane, const Reserved& reserved, const Error& failure);
  void prepare_in_background(Lane& lane);  ///< Requires the mutex.

 private:
  void fill_header(const Append& request, const Reserved& reserved) const;
  Task<> write_record(Lane& lane, Reserved reserved, RecordKey key, ByteView record);
  Task<> prepare(Lane& lane);
  Task<> grow_current();

  // These require the mutex.
  /// Nothing if there is no room now.
  std::optional<Result<Reserved>> try_reserve(Lane& lane, std::uint64_t record_bytes, const Append* request);
  void rotate(Lane& lane);
  void prepare_ahead(Lane& lane);
  void grow_in_background();  ///< Only the clients' segment can be partly allocated.

  DriveCore& core_;
  const RecordIndex& index_;
  const DriveEpochs& epochs_;
  Flusher& flusher_;
  SegmentSupply& supply_;
  CallCounter appends_;
};

}  // namespace firn::volume
