#include "src/write_through.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "firn/base/try.h"
#include "src/body_cache.h"

namespace firn::objects {
namespace {

/// Not a whole block, so that the buffer is on the heap.
constexpr std::uint64_t kFooterBytesMax = kCacheBlockBytes + kPageBytes;
constexpr std::uint64_t kMetadataBytesMax = 4 << 20;
/// A larger one belongs to a table with frequent commits. Its readers get it from the catalog, and the next commit
/// replaces it.
constexpr std::uint64_t kIcebergDocumentBytesMax = 384 << 10;
/// Engines guess a footer's length: Arrow reads 64 KiB, Trino 48 KiB, and DuckDB a 256th of the file.
constexpr std::uint64_t kGuessedBytes = 64 << 10;
constexpr std::uint64_t kGuessedFraction = 256;
/// Parquet's page indexes precede the footer.
constexpr std::uint64_t kIndexBytes = 32 << 10;
constexpr std::size_t kMagicBytes = 4;

bool ends_with_any(std::string_view text, std::initializer_list<std::string_view> endings) {
  return std::ranges::any_of(endings, [text](std::string_view ending) { return text.ends_with(ending); });
}

bool names_table_metadata(std::string_view key) {
  if (key.find("_delta_log/") != std::string_view::npos) return key.ends_with(".json");
  return key.find("metadata/") != std::string_view::npos && ends_with_any(key, {".json", ".json.gz", ".avro"});
}

bool names_file_with_footer(std::string_view key) {
  return ends_with_any(key, {".parquet", ".orc", ".puffin", ".stats"});
}

bool starts_file_with_footer(std::string_view head) {
  return head.starts_with("PAR1") || head.starts_with("PARE") || head.starts_with("ORC") || head.starts_with("PFA1");
}

/// ORC ends with its magic and the length of its postscript.
bool ends_file_with_footer(std::string_view tail) {
  return ends_with_any(tail, {"PAR1", "PARE", "PFA1"}) || tail.substr(0, tail.size() - 1).ends_with("ORC");
}

/// The bytes at the end of a Parquet file that a reader needs before it reads columns.
std::uint64_t parquet_footer_bytes(std::string_view tail, std::uint64_t file_bytes) {
  std::uint64_t length = 0;
  for (std::size_t i = 1; i <= sizeof(std::uint32_t); ++i) {
    length = length << 8 | static_cast<unsigned char>(tail[tail.size() - kMagicBytes - i]);
  }
  return std::max({length + kIndexBytes, kGuessedBytes, 2 * file_bytes / kGuessedFraction});
}

class TailKeeper final : public volume::ExtentWriter {
 public:
  TailKeeper(const WriteThrough& body, std::uint64_t extent_bytes, std::unique_ptr<ExtentWriter> writer)
      : cache_(*body.cache),
        writer_(std::move(writer)),
        extent_bytes_(extent_bytes),
        is_fragment_(body.is_fragment),
        is_encrypted_(body.is_encrypted) {
    const std::uint64_t bytes_max = body.key.ends_with(".metadata.json") ? kIcebergDocumentBytesMax : kMetadataBytesMax;
    is_metadata_ = names_table_metadata(body.key) && extent_bytes <= std::min(bytes_max, cache_.capacity_bytes() / 16);
    is_named_ = is_metadata_ || names_file_with_footer(body.key);
    tail_offset_ = is_metadata_ ? 0 : extent_bytes - std::min(extent_bytes, kFooterBytesMax);
  }

  ExtentId id() const override { return writer_->id(); }
  std::span<const std::byte* const> alongside() override { return writer_->alongside(); }
  Buffer take_body() override { return writer_->take_body(); }

  Task<MutableBytes> window() override {
    CO_TRY_LET(window_, co_await writer_->window());
    co_return window_;
  }

  void advance(std::size_t filled) override {
    const ByteView bytes = window_.first(filled);
    window_ = window_.subspan(filled);
    const bool shows_head = offset_ == 0 && filled >= kMagicBytes && !is_fragment_;
    if (shows_head && !is_named_ && !starts_file_with_footer(as_text(bytes))) tail_offset_ = extent_bytes_;
    if (offset_ + filled > tail_offset_ && !tail_) {
      tail_ = cache_.allocate({tail_offset_, extent_bytes_ - tail_offset_});
      if (!tail_) tail_offset_ = extent_bytes_;
    }
    if (tail_) {
      const std::uint64_t begin = std::max(offset_, tail_offset_);
      if (!tail_->write(begin, bytes.subspan(begin - offset_))) {
        tail_.reset();
        tail_offset_ = extent_bytes_;
      }
    }
    offset_ += filled;
    writer_->advance(filled);
  }

  Task<volume::WrittenExtent> finish() override {
    CO_TRY_LET(const volume::WrittenExtent written, co_await writer_->finish());
    if (!tail_) co_return written;
    const ByteView tail = tail_->view(tail_->range());
    const std::uint64_t kept = std::min<std::uint64_t>(bytes_to_keep(as_text(tail)), tail.size());
    cache_.put_written(written.id, extent_bytes_ - kept, tail.last(kept));
    tail_.reset();
    co_return written;
  }

 private:
  std::uint64_t bytes_to_keep(std::string_view tail) const {
    if (is_metadata_ || tail.size() < 2 * kMagicBytes) return is_named_ ? tail.size() : 0;
    if (tail.ends_with("PAR1") && !is_fragment_) return parquet_footer_bytes(tail, extent_bytes_);
    return ends_file_with_footer(tail) || (is_named_ && is_encrypted_) ? tail.size() : 0;
  }

  BodyCache& cache_;
  const std::unique_ptr<ExtentWriter> writer_;
  const std::uint64_t extent_bytes_;
  const bool is_fragment_;
  const bool is_encrypted_;
  bool is_metadata_ = false;
  bool is_named_ = false;
  std::uint64_t tail_offset_ = 0;
  std::uint64_t offset_ = 0;
  MutableBytes window_;
  std::shared_ptr<CacheBlock> tail_;  // Counts against the cache's memory.
};

}  // namespace

std::unique_ptr<volume::ExtentWriter> write_through(const WriteThrough& body, std::uint64_t extent_bytes,
                                                    std::unique_ptr<volume::ExtentWriter> writer) {
  if (body.cache == nullptr || body.cache->capacity_bytes() == 0) return writer;
  return std::make_unique<TailKeeper>(body, extent_bytes, std::move(writer));
}

}  // namespace firn::objects
