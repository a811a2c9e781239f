#include "server_host.h"

#include <arrow/buffer.h>
#include <arrow/io/memory.h>
#include <arrow/util/future.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "channel.h"

namespace firn::iceberg::worker {
namespace {

using protocol::Kind;
using BufferPtr = std::shared_ptr<arrow::Buffer>;

/// A file up to this size costs one round trip.
constexpr std::int64_t kWholeFileBytesMax = 256 << 10;
constexpr std::size_t kWriteBytes = 1 << 20;

arrow::Result<std::int64_t> receive_response(Kind kind, std::int64_t bytes_max, char* into) {
  ARROW_ASSIGN_OR_RAISE(const protocol::Header header, receive_header());
  if (header.kind != kind || header.payload_bytes > bytes_max) {
    return arrow::Status::IOError("Unexpected message from firnd.");
  }
  ARROW_RETURN_NOT_OK(receive_payload(header, into));
  return header.payload_bytes;
}

/// The base class implements ReadAt by Seek and Read.
class RemoteFile final : public arrow::io::RandomAccessFile {
 public:
  RemoteFile(std::string path, std::int64_t size_bytes) : path_(std::move(path)), size_bytes_(size_bytes) {}

  arrow::Status Close() override {
    closed_ = true;
    return arrow::Status::OK();
  }
  bool closed() const override { return closed_; }
  arrow::Result<std::int64_t> GetSize() override { return size_bytes_; }
  arrow::Result<std::int64_t> Tell() const override { return position_; }
  arrow::Status Seek(std::int64_t position) override {
    if (position < 0 || position > size_bytes_) return arrow::Status::IOError("an offset is outside the file");
    position_ = position;
    return arrow::Status::OK();
  }

  arrow::Result<std::int64_t> Read(std::int64_t bytes, void* out) override {
    const std::int64_t start = position_, end = start + available(bytes);
    while (position_ < end) {
      const protocol::ReadRequest request{path_, position_,
                                          std::min<std::int64_t>(end - position_, protocol::kChunkBytesMax)};
      ARROW_RETURN_NOT_OK(send_message(Kind::read, protocol::encode(request)));
      ARROW_ASSIGN_OR_RAISE(const std::int64_t got,
                            receive_response(Kind::data, request.length, static_cast<char*>(out) + position_ - start));
      position_ += got;
      if (got < request.length) break;
    }
    return position_ - start;
  }
  arrow::Result<BufferPtr> Read(std::int64_t bytes) override {
    ARROW_ASSIGN_OR_RAISE(auto buffer, arrow::AllocateResizableBuffer(available(bytes)));
    ARROW_ASSIGN_OR_RAISE(const std::int64_t got, Read(buffer->size(), buffer->mutable_data()));
    ARROW_RETURN_NOT_OK(buffer->Resize(got));
    return BufferPtr(std::move(buffer));
  }

  // The defaults would use the socket from Arrow's thread pool.
  arrow::Future<BufferPtr> ReadAsync(const arrow::io::IOContext&, std::int64_t position, std::int64_t bytes,
                                     bool allow_short_read) override {
    return arrow::Future<BufferPtr>::MakeFinished(ReadAt(position, bytes, allow_short_read));
  }
  arrow::Future<BufferPtr> ReadAsync(const arrow::io::IOContext& context, std::int64_t position,
                                     std::int64_t bytes) override {
    return ReadAsync(context, position, bytes, true);
  }

 private:
  std::int64_t available(std::int64_t bytes) const {
    return std::clamp<std::int64_t>(bytes, 0, size_bytes_ - position_);
  }

  const std::string path_;
  const std::int64_t size_bytes_;
  std::int64_t position_ = 0;
  bool closed_ = false;
};

/// The server discards an output that is destroyed without Close.
class RemoteOutput final : public arrow::io::OutputStream {
 public:
  bool closed() const override { return closed_; }
  arrow::Result<std::int64_t> Tell() const override { return size_bytes_; }

  using arrow::io::OutputStream::Write;
  arrow::Status Write(const void* data, std::int64_t bytes) override {
    if (closed_) return arrow::Status::Invalid("The output is closed.");
    size_bytes_ += bytes;
    for (std::string_view rest(static_cast<const char*>(data), bytes); !rest.empty();) {
      const std::string_view piece = rest.substr(0, kWriteBytes - buffer_.size());
      buffer_ += piece;
      rest.remove_prefix(piece.size());
      if (buffer_.size() == kWriteBytes) ARROW_RETURN_NOT_OK(send_buffer());
    }
    return arrow::Status::OK();
  }

  arrow::Status Close() override {
    if (std::exchange(closed_, true)) return arrow::Status::OK();
    ARROW_RETURN_NOT_OK(send_buffer());
    ARROW_RETURN_NOT_OK(send_message(Kind::close, {}));
    return receive_response(Kind::stored, 0, buffer_.data()).status();
  }
  arrow::Status Abort() override {
    closed_ = true;
    return arrow::Status::OK();
  }

 private:
  arrow::Status send_buffer() {
    const arrow::Status sent = send_message(Kind::write, buffer_);
    buffer_.clear();
    return sent;
  }

  std::string buffer_;
  std::int64_t size_bytes_ = 0;
  bool closed_ = false;
};

}  // namespace

arrow::Result<std::shared_ptr<arrow::io::RandomAccessFile>> ServerHost::open(const std::string& path,
                                                                             std::int64_t size_bytes) {
  if (size_bytes < 0) return arrow::Status::Invalid("the file size is negative");
  auto file = std::make_shared<RemoteFile>(path, size_bytes);
  if (size_bytes > kWholeFileBytesMax) return file;
  ARROW_ASSIGN_OR_RAISE(BufferPtr bytes, file->Read(size_bytes));
  return std::make_shared<arrow::io::BufferReader>(std::move(bytes));
}

arrow::Result<std::shared_ptr<arrow::io::OutputStream>> ServerHost::create_output() {
  if (std::exchange(has_output_, true)) return arrow::Status::Invalid("A task has only one output.");
  return std::make_shared<RemoteOutput>();
}

}  // namespace firn::iceberg::worker
