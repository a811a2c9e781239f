#include "archive/zip_format.h"

#include <algorithm>
#include <chrono>

namespace firn::gateway {
namespace {

/// In a field of 16 or 32 bits, this value refers to the ZIP64 field.
constexpr std::uint64_t kZipMax16 = 0xffff, kZipMax32 = 0xffffffff;
constexpr std::uint64_t kZipVersion = 20, kZip64Version = 45, kMadeOnUnix = 3 << 8;
constexpr std::uint64_t kHasDescriptor = 1 << 3, kNameIsUtf8 = 1 << 11;
/// A Unix mode in the upper half, and MS-DOS attributes in the lower one.
constexpr std::uint64_t kFileAttributes = 0100644ULL << 16, kFolderAttributes = 040755ULL << 16 | 0x10;

template <int kBytes, class... Values>
void append_fields(std::string& out, Values... values) {
  for (const std::uint64_t value : {static_cast<std::uint64_t>(values)...}) {
    for (int byte = 0; byte < kBytes; ++byte) out.push_back(static_cast<char>(value >> (8 * byte)));
  }
}

bool has_zip64_size(const ZipEntry& entry) { return entry.size_bytes >= kZipMax32; }
bool needs_zip64(const ZipEntry& entry) { return has_zip64_size(entry) || entry.offset_bytes >= kZipMax32; }
bool is_zip_folder(const ZipEntry& entry) { return entry.name.ends_with('/'); }

/// MS-DOS times have no zone, and cover 1980 to 2107. This one is UTC.
std::uint64_t dos_time(UnixMs time_ms) {
  namespace chrono = std::chrono;
  constexpr UnixMs kFirstMs = 315'532'800'000, kLastMs = 4'354'819'198'000;
  const chrono::sys_seconds time{chrono::seconds(std::clamp(time_ms, kFirstMs, kLastMs) / 1000)};
  const auto midnight = chrono::floor<chrono::days>(time);
  const chrono::year_month_day date(midnight);
  const auto seconds = static_cast<std::uint64_t>((time - midnight).count());
  const auto years = static_cast<std::uint64_t>(static_cast<int>(date.year()) - 1980);
  return years << 25 | static_cast<unsigned>(date.month()) << 21 | static_cast<unsigned>(date.day()) << 16 |
         seconds / 3600 << 11 | seconds / 60 % 60 << 5 | seconds % 60 / 2;
}

/// The fields from "version needed" to the time, which the local header and the directory share.
void append_zip_description(std::string& out, const ZipEntry& entry) {
  constexpr std::uint64_t kStored = 0;
  const std::uint64_t flags = kNameIsUtf8 | (entry.size_bytes > 0 ? kHasDescriptor : 0);
  append_fields<2>(out, needs_zip64(entry) ? kZip64Version : kZipVersion, flags, kStored);
  append_fields<4>(out, dos_time(entry.modified_ms));
}

/// Info-ZIP's extended timestamp, which lets an extractor set the time in any zone.
std::string zip_time_field(const ZipEntry& entry) {
  std::string field;
  append_fields<2>(field, 0x5455, 5);
  append_fields<1>(field, 1);
  append_fields<4>(field, entry.modified_ms / 1000);
  return field;
}

template <class... Values>
void append_zip64_field(std::string& out, Values... values) {
  append_fields<2>(out, 1, 8 * sizeof...(values));
  append_fields<8>(out, values...);
}

}  // namespace

void append_zip_header(std::string& out, const ZipEntry& entry) {
  std::string extra = zip_time_field(entry);
  // The field tells a reader that the descriptor has sizes of 64 bits.
  if (has_zip64_size(entry)) append_zip64_field(extra, 0, 0);
  const std::uint64_t size = has_zip64_size(entry) ? kZipMax32 : 0;
  out.append("PK\3\4");
  append_zip_description(out, entry);
  append_fields<4>(out, 0, size, size);
  append_fields<2>(out, entry.name.size(), extra.size());
  out.append(entry.name).append(extra);
}

void append_zip_descriptor(std::string& out, const ZipEntry& entry) {
  if (entry.size_bytes == 0) return;
  out.append("PK\7\10");
  append_fields<4>(out, entry.crc32);
  if (has_zip64_size(entry)) {
    append_fields<8>(out, entry.size_bytes, entry.size_bytes);
  } else {
    append_fields<4>(out, entry.size_bytes, entry.size_bytes);
  }
}

void append_zip_record(std::string& out, const ZipEntry& entry) {
  std::string extra = zip_time_field(entry);
  const bool is_wide = needs_zip64(entry);
  if (is_wide) append_zip64_field(extra, entry.size_bytes, entry.size_bytes, entry.offset_bytes);
  const std::uint64_t size = is_wide ? kZipMax32 : entry.size_bytes;
  out.append("PK\1\2");
  append_fields<2>(out, kMadeOnUnix | kZip64Version);
  append_zip_description(out, entry);
  append_fields<4>(out, entry.crc32, size, size);
  // The zeros are the comment's length, the disk and the internal attributes.
  append_fields<2>(out, entry.name.size(), extra.size(), 0, 0, 0);
  append_fields<4>(out, is_zip_folder(entry) ? kFolderAttributes : kFileAttributes,
                   is_wide ? kZipMax32 : entry.offset_bytes);
  out.append(entry.name).append(extra);
}

// The zeros are the numbers of disks, and the comment's length.
void append_zip_end(std::string& out, const ZipDirectory& directory) {
  const auto [entries, offset_bytes, size_bytes] = directory;
  if (entries >= kZipMax16 || offset_bytes >= kZipMax32 || size_bytes >= kZipMax32) {
    constexpr std::uint64_t kRestOfRecordBytes = 44;
    out.append("PK\6\6");
    append_fields<8>(out, kRestOfRecordBytes);
    append_fields<2>(out, kMadeOnUnix | kZip64Version, kZip64Version);
    append_fields<4>(out, 0, 0);
    append_fields<8>(out, entries, entries, size_bytes, offset_bytes);
    out.append("PK\6\7");
    append_fields<4>(out, 0);
    append_fields<8>(out, offset_bytes + size_bytes);
    append_fields<4>(out, 1);
  }
  out.append("PK\5\6");
  append_fields<2>(out, 0, 0, std::min(entries, kZipMax16), std::min(entries, kZipMax16));
  append_fields<4>(out, std::min(size_bytes, kZipMax32), std::min(offset_bytes, kZipMax32));
  append_fields<2>(out, 0);
}

}  // namespace firn::gateway
