#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "batch.h"
#include "dictionary.h"
#include "summary.h"

namespace firn::iceberg::worker::rewriting {

/// Encodes the version 1 data pages of one column chunk: by a dictionary while that pays and fits, and then plain.
class PageEncoder {
 public:
  enum class DictionaryUse : std::uint8_t { never, if_smaller, always };

  struct Page {
    PaddedBytes body;
    Summary summary;
    bool uses_dictionary = false;
  };

  /// `leaf` must outlive the encoder. The dictionary may exceed its limit by the values of one page.
  PageEncoder(const Leaf& leaf, DictionaryUse use, std::size_t dictionary_bytes_max);

  /// Takes the values out of the next page's rows so far, and keeps their codes. False if the page cannot grow that
  /// way, because there is no dictionary or it is full.
  bool absorb(Column& rows);
  std::size_t absorbed_bytes() const { return codes_.size() * sizeof(std::uint32_t); }
  /// Completes the page, and empties `rows`.
  Page encode(Column& rows);

  const Dictionary& dictionary() const { return dictionary_; }
  PaddedBytes encode_dictionary() const;

 private:
  bool dictionary_pays(const Column& rows, std::span<const std::uint32_t> codes) const;
  Column used_entries(std::span<const std::uint32_t> codes) const;

  const Leaf& leaf_;
  DictionaryUse use_;
  std::size_t dictionary_bytes_max_;
  Dictionary dictionary_;
  // These describe the absorbed values.
  PaddedArray<std::uint32_t> codes_;
  Summary summary_;
};

}  // namespace firn::iceberg::worker::rewriting
