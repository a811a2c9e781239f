#pragma once

#include <array>
#include <cstdint>

#include "disk/thread_file.h"
#include "disk/uring_loop.h"

namespace firn::volume {

/// A file that is accessed through io_uring. It falls back to the thread pool on an io thread without a ring, and for
/// a request that the kernel had no worker or memory for.
class UringFile final : public ThreadFile {
 public:
  using ThreadFile::ThreadFile;

  Task<> read(std::uint64_t offset_bytes, MutableBytes into) override;
  Task<> read_two(ReadPart first, ReadPart second) override;
  Task<> write(std::uint64_t offset_bytes, ByteView bytes) override;
  Task<> sync() override;

 private:
  boost::asio::awaitable<std::array<std::int32_t, 2>> read_apart(UringLoop& loop, const ReadPart& first,
                                                                 const ReadPart& second);
};

}  // namespace firn::volume
