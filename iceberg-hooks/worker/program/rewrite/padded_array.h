#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

namespace firn::iceberg::worker::rewriting {

inline constexpr std::size_t kPaddingBytes = 32;

/// A vector for inner loops. New elements are not initialised. Once it has been extended, even by nothing,
/// kPaddingBytes after its end may be read and overwritten, so a short value needs no branch on its length.
template <class T>
class PaddedArray {
  static_assert(std::is_trivially_copyable_v<T>);

 public:
  PaddedArray() = default;
  explicit PaddedArray(std::size_t size) { extend(size); }
  PaddedArray(PaddedArray&& other) noexcept { *this = std::move(other); }
  PaddedArray& operator=(PaddedArray&& other) noexcept {
    std::swap(data_, other.data_);
    std::swap(size_, other.size_);
    std::swap(capacity_, other.capacity_);
    return *this;
  }
  ~PaddedArray() { std::free(data_); }

  T* data() { return data_; }
  const T* data() const { return data_; }
  T* begin() { return data_; }
  const T* begin() const { return data_; }
  T* end() { return data_ + size_; }
  const T* end() const { return data_ + size_; }
  T& operator[](std::size_t index) { return data_[index]; }
  const T& operator[](std::size_t index) const { return data_[index]; }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  std::size_t memory_bytes() const { return data_ ? capacity_ * sizeof(T) + kPaddingBytes : 0; }

  /// Returns the first of `count` new elements.
  T* extend(std::size_t count) {
    if (size_ + count > capacity_ || !data_) reallocate(std::max(size_ + count, capacity_ + capacity_ / 2));
    return data_ + std::exchange(size_, size_ + count);
  }
  void push_back(T value) { *extend(1) = value; }
  void append(std::size_t count, T value) { std::fill_n(extend(count), count, value); }
  void append(std::span<const T> values) {
    T* const out = extend(values.size());
    if (!values.empty()) std::memcpy(out, values.data(), values.size_bytes());
  }
  void truncate(std::size_t size) { size_ = std::min(size_, size); }
  void clear() { size_ = 0; }
  void reserve(std::size_t capacity) {
    if (capacity > capacity_) reallocate(capacity);
  }
  void shrink_to_fit() {
    if (size_ < capacity_) reallocate(size_);
  }

 private:
  [[gnu::noinline]] void reallocate(std::size_t capacity) {
    void* const moved = std::realloc(data_, capacity * sizeof(T) + kPaddingBytes);
    if (!moved) throw std::bad_alloc();
    data_ = static_cast<T*>(moved);
    capacity_ = capacity;
  }

  T* data_ = nullptr;
  std::size_t size_ = 0, capacity_ = 0;
};

using PaddedBytes = PaddedArray<char>;

inline std::string_view view_of(const PaddedBytes& bytes) { return {bytes.data(), bytes.size()}; }

/// Copies from one padded array to another, and may overwrite kPaddingBytes more. Returns the end of the copy.
template <class T>
T* copy_padded(const T* from, std::size_t count, T* to) {
  constexpr std::size_t kStep = kPaddingBytes / sizeof(T);
  std::memcpy(to, from, kPaddingBytes);
  // Without a branch, the second step repeats the first if that was enough.
  const std::size_t second = count > kStep ? kStep : 0;
  std::memcpy(to + second, from + second, kPaddingBytes);
  if (count > 2 * kStep) std::memcpy(to, from, count * sizeof(T));
  return to + count;
}

/// The 8 bytes after `skipped` of a value in a padded array, filled with zeros. The results order as the bytes do.
inline std::uint64_t prefix_of(std::string_view padded, std::size_t skipped = 0) {
  padded.remove_prefix(std::min(skipped, padded.size()));
  std::uint64_t word = 0;
  std::memcpy(&word, padded.data(), sizeof word);
  const std::size_t half = 4 * std::min(padded.size(), sizeof word);  // One shift by 64 is undefined.
  return __builtin_bswap64(word) & ~(~std::uint64_t{0} >> half >> half);
}

}  // namespace firn::iceberg::worker::rewriting
