#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <span>

#include "firn/base/buffer.h"
#include "firn/base/result.h"
#include "wire/channel.h"
#include "wire/frame.h"

namespace firn::volume::wire {

/// Reads frames from a channel. Heads go through a small buffer, several per system call. Payloads are read directly
/// into their destination, except for bytes buffered with the head.
///
/// Threads: the channel's. Memory: 4 KiB; more only while a longer body comes in.
class FrameReader {
 public:
  explicit FrameReader(Channel& channel) : channel_(channel), buffer_(kReadAheadBytes) {}

  void set_bounds(const FrameBounds& bounds) { bounds_ = bounds; }

  /// The next frame's header and body, valid until any further call. Read or skip its payload before the next frame.
  /// Errc::corrupt for a protocol violation; io_error if the peer is gone.
  Task<Frame> next();
  /// The payload's next bytes.
  Task<> read(MutableBytes into);
  /// Discards the rest of the payload.
  Task<> skip();
  std::size_t payload_left() const { return payload_left_; }
  /// When bytes last came, of whatever: a long frame is a sign of life all the while.
  std::chrono::steady_clock::time_point heard() const { return heard_; }

 private:
  /// A payload's first bytes come along with its head, and are copied: few, beside a record of 1 MiB.
  static constexpr std::size_t kReadAheadBytes = 4096;
  ByteView buffered() const { return buffer_.view().subspan(begin_, end_ - begin_); }
  Task<> fill();

  Channel& channel_;
  Buffer buffer_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t payload_left_ = 0;
  FrameBounds bounds_;
  std::chrono::steady_clock::time_point heard_;
};

}  // namespace firn::volume::wire
