#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"

/// The framing of Puffin files and of deletion vectors. Errors are Errc::corrupt unless stated, with a message.
namespace firn::iceberg {

inline constexpr std::string_view kDeletionVectorType = "deletion-vector-v1";
/// Enough for any subset of 500 million rows.
inline constexpr std::int64_t kDeletionVectorBytesMax = 64 << 20;
inline constexpr std::size_t kPuffinFooterBytesMax = 16 << 20;

/// An entry of the footer.
struct PuffinBlob {
  std::string type;
  std::vector<std::int32_t> fields;
  std::int64_t snapshot_id = -1, sequence_number = -1;
  std::int64_t offset = 0, length = 0;
  std::string compression_codec;  ///< Empty if the blob is not compressed.
  std::map<std::string, std::string> properties;

  friend bool operator==(const PuffinBlob&, const PuffinBlob&) = default;
};

/// Returns a file with one blob, and sets the offset and length of `blob`.
std::string write_puffin(PuffinBlob& blob, std::string_view content, std::string_view created_by);
/// The blobs of a whole file. Each lies between the file's header and its footer. Errc::not_implemented if the footer
/// is compressed.
Result<std::vector<PuffinBlob>> read_puffin_footer(std::string_view file);

/// Adds the length, magic number and CRC to a 64-bit Roaring bitmap in the portable format.
std::string frame_deletion_vector(std::string_view bitmap);
/// Checks the framing and returns the bitmap, as a view into `blob`.
Result<std::string_view> unframe_deletion_vector(std::string_view blob);

}  // namespace firn::iceberg
