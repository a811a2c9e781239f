#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/parquet/footer.h"

namespace firn::iceberg {

/// The footer and page indexes of one Parquet file. They stay encoded, which bounds the memory of a stitch.
struct StitchSource {
  const ManifestEntry* entry = nullptr;
  parquet::Region footer_region;
  std::string footer;
  std::string indexes;  ///< The bytes of `index_region`.

  // Set by `survey`.
  parquet::Region index_region;  ///< Spans all column indexes and offset indexes.
  std::int64_t data_end = 0;     ///< All pages and bloom filters lie before it.
  std::int64_t column_index_bytes = 0;
  std::int64_t offset_index_bytes = 0;
  std::uint32_t row_groups = 0;  ///< Without the empty ones.
  bool has_field_ids = false;

  /// Validates the footer and its row counts against the manifest entry.
  Result<> survey();
  Result<parquet::Footer> parse() const { return parquet::Footer::parse(footer, footer_region.offset); }
  Result<std::string_view> index(parquet::Region region) const;
  /// An estimate of the bytes that the file adds to the tail of a stitched file.
  std::uint64_t tail_bytes(bool lineage) const;
};

/// Errc::unprocessable. Jobs count skipped files by reason, so `why` names no file.
inline Error obstacle(std::string why) { return client_error(Errc::unprocessable, std::move(why)); }

}  // namespace firn::iceberg
