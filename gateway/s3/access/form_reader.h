#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "firn/objects/open_ended_source.h"
#include "s3/access/form_policy.h"
#include "s3/request.h"

namespace firn::gateway {

/// Reads the body of a form: first its head, then its file. The file's end is reported only after its length and the
/// rest of the form have been checked.
///
/// Threads: the session's coroutine. Memory: 32 KiB for the head, and 128 KiB for the file.
class FormReader final : public objects::OpenEndedSource {
 public:
  FormReader(RequestBody& body, std::uint64_t body_bytes, std::string delimiter)
      : body_(body), unread_bytes_(body_bytes), delimiter_(std::move(delimiter)) {}

  /// Once, before all other calls.
  Task<FormHead> read_head();
  /// Sets the lengths that the file may have. Fails if the length of the body already rules them out.
  Result<> limit_length(LengthRange lengths);

  /// The file has at least this length.
  std::uint64_t length_bytes_min() const;
  std::uint64_t length_bytes() const override { return length_bytes_max_; }
  Task<std::size_t> read(MutableBytes into) override;

 private:
  std::string_view window() const { return std::string_view(buffer_).substr(begin_, end_ - begin_); }
  /// Moves the window to the front of the buffer, and reads once.
  Task<> read_more();
  Task<> read_tail();

  RequestBody& body_;
  std::uint64_t unread_bytes_;
  std::string delimiter_;
  std::string buffer_;
  std::size_t begin_ = 0, end_ = 0;
  FileRun run_;  ///< At the start of the window.
  LengthRange lengths_;
  std::uint64_t length_bytes_max_ = 0, file_bytes_ = 0;
  bool finished_ = false;
};

}  // namespace firn::gateway
