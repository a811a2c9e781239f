#pragma once

#include "firn/base/buffer.h"

namespace firn {

/// Pins buffer memory that the kernel may still read or write after the caller has abandoned the I/O. A buffer that is
/// freed meanwhile is not reused until this object is destroyed.
///
/// Threads: any.
class HeldMemory {
 public:
  explicit HeldMemory(ByteView memory);
  ~HeldMemory();
  HeldMemory(const HeldMemory&) = delete;
  HeldMemory& operator=(const HeldMemory&) = delete;

 private:
  const ByteView memory_;
};

}  // namespace firn
