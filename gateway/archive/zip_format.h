#pragma once

#include <cstdint>
#include <string>

#include "firn/base/clock.h"

// The records of a ZIP file without compression, by PKWARE's APPNOTE. Each uses ZIP64 only where a value needs it.
// No record's length depends on a checksum, so the length of the file is known before its contents are read.
namespace firn::gateway {

struct ZipEntry {
  std::string name;  ///< UTF-8, shorter than 64 KiB. A folder's ends with '/'.
  std::uint64_t size_bytes = 0;
  UnixMs modified_ms = 0;
  std::uint64_t offset_bytes = 0;  ///< Of its local header.
  std::uint32_t crc32 = 0;
};

struct ZipDirectory {
  std::uint64_t entries = 0, offset_bytes = 0, size_bytes = 0;
};

/// Precedes the entry's contents.
void append_zip_header(std::string& out, const ZipEntry& entry);
/// Follows the entry's contents.
void append_zip_descriptor(std::string& out, const ZipEntry& entry);
/// The entry's record in the central directory.
void append_zip_record(std::string& out, const ZipEntry& entry);
/// Follows the central directory, and ends the file.
void append_zip_end(std::string& out, const ZipDirectory& directory);

}  // namespace firn::gateway
