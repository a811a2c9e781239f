#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

namespace firn::gateway {

/// Counts what the documents of all requests take together: a client states the length of one long before it sends it.
///
/// Threads: any.
class DocumentMemory {
 public:
  /// Eight of the largest, or hundreds that each delete a thousand objects.
  static constexpr std::size_t kBytesMax = std::size_t{64} << 20;

  /// One document's reservation, released on destruction. The DocumentMemory must outlive it.
  class Share {
   public:
    explicit Share(DocumentMemory& memory) : memory_(&memory) {}
    Share(Share&& other) noexcept : memory_(other.memory_), bytes_(std::exchange(other.bytes_, 0)) {}
    Share& operator=(Share&&) = delete;
    ~Share() { memory_->used_ -= bytes_; }
    /// False when that much is not free.
    [[nodiscard]] bool grow(std::size_t bytes) {
      if (memory_->used_.fetch_add(bytes) + bytes > kBytesMax) {
        memory_->used_ -= bytes;
        return false;
      }
      bytes_ += bytes;
      return true;
    }

   private:
    DocumentMemory* memory_;
    std::size_t bytes_ = 0;
  };

  /// Whether new documents may soon run out of memory.
  bool is_short() const { return used_ > kBytesMax / 2; }

 private:
  std::atomic<std::size_t> used_{0};
};

}  // namespace firn::gateway
