#pragma once

#include <cstdint>
#include <new>

#include "admission.h"
#include "extent.h"
#include "firn/base/buffer.h"
#include "firn/volume/drive_service.h"
#include "firn/volume/record.h"

namespace firn::volume {

/// Memory of one record on its way to a drive: the header page and the chunk behind it, so that both go in one write.
struct RecordMemory {
  RecordMemory() = default;
  explicit RecordMemory(std::uint64_t payload_bytes) : bytes(kPageBytes + payload_bytes) {}

  explicit operator bool() const { return !bytes.empty(); }
  MutableBytes payload() { return bytes.span().subspan(kPageBytes); }
  RecordHeader& header() { return *std::launder(reinterpret_cast<RecordHeader*>(bytes.data())); }

  // In this order: memory is freed before its reservation ends.
  Admission::Reservation reservation;  ///< Empty if one reservation covers the stripe.
  Buffer bytes;
};

/// A record's position within its extent.
struct RecordPlace {
  std::uint32_t stripe = 0;
  std::uint8_t shard = 0;
};

/// Resets the header page, so that block checksums can be filled in incrementally.
void clear_header(RecordMemory& record);
/// Writes the record's identity into the header. The drive adds its location.
void name_record(RecordMemory& record, const Extent& extent, RecordPlace place, BucketId owner);
/// Does both, and computes the checksums. The payload must be complete and zero-padded to full blocks.
void fill_header(RecordMemory& record, const Extent& extent, RecordPlace place, BucketId owner);

/// The request that appends it under `epoch`.
Append append_request(RecordMemory& record, const Extent& extent, RecordPlace place, SetEpoch epoch);

}  // namespace firn::volume
