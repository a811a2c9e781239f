// ShardConnection's request handlers.

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/trace.h"
#include "server/shard_connection.h"

namespace firn::volume {

namespace asio = boost::asio;
using wire::FrameKind;

/// Waits until the connection no longer needs a response.
class ShardConnection::Answer final : public wire::Outgoing {
 public:
  void written() override { written_.signal(); }
  asio::awaitable<void> wait() { return written_.wait(); }

 private:
  Event written_;
};

namespace {

Error broken() { return error(Errc::corrupt, "malformed request"); }

/// The drives, as one peer may use them.
struct PeersDrives {
  const ServedDrives& drives;
  bool asks_again = false;
  template <class Target>
  auto use(const Target& target, std::uint64_t record_bytes) const {
    return drives.use(target, record_bytes, asks_again);
  }
};

// The drive operations. A request counts against its drive until its coroutine ends. That precedes the response, so a
// peer that reads slowly does not block the drive for others.

Task<> append(PeersDrives drives, FrameKind kind, wire::AppendRequest asked, Buffer record) {
  CO_TRY_LET(const auto drive, drives.use(asked.target, record.size()));
  asked.append.record = record.span();
  if (kind == FrameKind::append_synced) co_return co_await drive->append_synced(asked.append);
  co_return co_await drive->append(asked.append);
}

Task<RecordBytes> read_requested_record(PeersDrives drives, wire::ReadRequest asked) {
  CO_TRY_LET(const auto drive, drives.use(asked.drive, asked.range.length));
  co_return co_await drive->read(asked.key, asked.range);
}

Task<> remove(PeersDrives drives, wire::RemoveRequest asked) {
  CO_TRY_LET(const auto drive, drives.use(asked.target, asked.extents.size() * sizeof(ExtentId)));
  co_return co_await drive->remove(std::move(asked.extents));
}

Task<wire::ListAnswer> list_records(PeersDrives drives, wire::ListRequest asked) {
  CO_TRY_LET(const auto drive, drives.use(asked.drive, wire::kBodyBytesMax));
  const std::uint32_t limit = std::min(asked.limit, wire::kRowsPerList);
  wire::ListAnswer answer;
  CO_TRY_LET(answer.rows, co_await drive->list(asked.after, limit));
  answer.complete = answer.rows.size() < limit;
  co_return answer;
}

Task<> raise_epoch(PeersDrives drives, wire::EpochRequest asked) {
  CO_TRY_LET(const auto drive, drives.use(asked.target, 0));
  co_return co_await drive->raise_epoch(asked.set, asked.epoch);
}

Task<> sync(PeersDrives drives, FrameKind kind, wire::DriveRequest asked) {
  CO_TRY_LET(const auto drive, drives.use(asked, 0));
  if (kind == FrameKind::sync_index) co_return co_await drive->sync_index();
  co_return co_await drive->sync();
}

Task<DriveUsage> find_usage(PeersDrives drives, wire::DriveRequest asked) {
  CO_TRY_LET(const auto drive, drives.use(asked.drive, 0));
  co_return co_await drive->usage();
}

}  // namespace

Task<> ShardConnection::take(const wire::Frame& frame) {
  if (frame.header.status != 0 || frame.header.request == 0) co_return broken();
  switch (frame.kind()) {
    case FrameKind::append:
    case FrameKind::append_synced:
      co_return co_await take_append(frame);
    case FrameKind::read:
    case FrameKind::remove:
    case FrameKind::list:
    case FrameKind::raise_epoch:
    case FrameKind::sync:
    case FrameKind::sync_index:
    case FrameKind::usage:
      co_return take_plain(frame);
    case FrameKind::trace:
      announced_ = wire::decode_trace(frame.body);
      co_return announced_&& reader_.payload_left() == 0 ? Result<>() : broken();
    default:
      co_return co_await take_unknown(frame);
  }
}

Task<> ShardConnection::take_append(const wire::Frame& frame) {
  const auto asked = wire::decode_append(frame.body);
  const FrameKind kind = frame.kind();
  const std::uint32_t request = frame.header.request;
  const std::size_t bytes = reader_.payload_left();
  if (!asked || bytes < kPageBytes || bytes % kPageBytes != 0) co_return broken();
  Buffer record(bytes);
  // In flight from its first byte: the sender gets keep-alives, and its own failure is detected.
  ++under_way_;
  const Result<> received = co_await reader_.read(record.span());
  --under_way_;
  CO_TRY(received);
  const PeersDrives drives{shared_->drives, asks_again_};
  start(request, carry_out(shared_from_this(), kind, request, append(drives, kind, *asked, std::move(record))));
  co_return Unit{};
}

/// Handles requests without a payload.
Result<> ShardConnection::take_plain(const wire::Frame& frame) {
  if (reader_.payload_left() > 0) return broken();
  const Self self = shared_from_this();
  const PeersDrives drives{shared_->drives, asks_again_};
  const FrameKind kind = frame.kind();
  const std::uint32_t request = frame.header.request;
  asio::awaitable<void> work;
  switch (kind) {
    case FrameKind::read:
      if (const auto asked = wire::decode_read(frame.body))
        work = read(self, request, read_requested_record(drives, *asked));
      break;
    case FrameKind::remove:
      if (auto asked = wire::decode_remove(frame.body)) {
        work = carry_out(self, kind, request, remove(drives, std::move(*asked)));
      }
      break;
    case FrameKind::list:
      if (const auto asked = wire::decode_list(frame.body)) work = list(self, request, list_records(drives, *asked));
      break;
    case FrameKind::raise_epoch:
      if (const auto asked = wire::decode_epoch(frame.body)) {
        work = carry_out(self, kind, request, raise_epoch(drives, *asked));
      }
      break;
    case FrameKind::usage:
      if (const auto asked = wire::decode_drive(frame.body)) work = usage(self, request, find_usage(drives, *asked));
      break;
    default:
      if (const auto asked = wire::decode_drive(frame.body)) {
        work = carry_out(self, kind, request, sync(drives, kind, *asked));
      }
  }
  if (!work.valid()) return broken();
  start(request, std::move(work));
  return {};
}

Task<> ShardConnection::take_unknown(const wire::Frame& frame) {
  const auto kind = frame.kind();
  const std::uint32_t request = frame.header.request;
  CO_TRY(co_await reader_.skip());
  const Error why = error(Errc::not_implemented, "request " + std::to_string(static_cast<int>(kind)) + " is not known");
  start(request, answer(shared_from_this(), kind, request, why));
  co_return Unit{};
}

void ShardConnection::start(std::uint32_t request, asio::awaitable<void> work) {
  ++under_way_;
  trace::Span span;
  if (const auto announced = std::exchange(announced_, std::nullopt); announced && announced->request == request) {
    span = trace::Span::root("shard request", trace::Kind::server, trace::Parent{announced->trace, announced->span});
  }
  asio::co_spawn(io_, std::move(work),
                 [self = shared_from_this(), span = std::move(span)](const std::exception_ptr& thrown) mutable {
                   span.end();
                   if (thrown) {
                     log::error("exception handling a request from node {}", self->peer_node_);
                     self->channel_->cut();
                   }
                   --self->under_way_;
                   self->request_ended_.signal();
                 });
}

asio::awaitable<void> ShardConnection::carry_out(Self self, FrameKind kind, std::uint32_t request, Task<> work) {
  Result<> outcome = co_await std::move(work);
  co_await answer(self, kind, request, std::move(outcome));
}

asio::awaitable<void> ShardConnection::read(Self self, std::uint32_t request, Task<RecordBytes> work) {
  const auto found = co_await std::move(work);
  if (!found) co_return co_await answer(self, FrameKind::read, request, found.error());
  Answer answer;
  answer.frame.begin(FrameKind::read, request);
  answer.frame.put(wire::ReadAnswerBody{.first_block = found->first_block, .zero = 0});
  answer.frame.set_payload(found->memory.view());
  co_await self->deliver(answer);
}

asio::awaitable<void> ShardConnection::list(Self self, std::uint32_t request, Task<wire::ListAnswer> work) {
  const auto found = co_await std::move(work);
  if (!found) co_return co_await answer(self, FrameKind::list, request, found.error());
  Answer answer;
  answer.frame.begin(FrameKind::list, request);
  wire::put_rows(answer.frame, *found);
  co_await self->deliver(answer);
}

asio::awaitable<void> ShardConnection::usage(Self self, std::uint32_t request, Task<DriveUsage> work) {
  const auto found = co_await std::move(work);
  if (!found) co_return co_await answer(self, FrameKind::usage, request, found.error());
  Answer answer;
  answer.frame.begin(FrameKind::usage, request);
  wire::put_usage(answer.frame, *found);
  co_await self->deliver(answer);
}

asio::awaitable<void> ShardConnection::answer(Self self, FrameKind kind, std::uint32_t request, Result<> outcome) {
  Answer answer;
  if (outcome) {
    answer.frame.begin(kind, request);
  } else {
    answer.frame.begin_failure(kind, request, outcome.error());
  }
  co_await self->deliver(answer);
}

asio::awaitable<void> ShardConnection::deliver(Answer& answer) {
  answer.frame.seal();
  const std::uint64_t weight = wire::weight(answer.frame.head().size() + answer.frame.payload().size());
  shared_->answer_bytes.fetch_add(weight);
  ++answering_;
  writer_.push(answer);
  co_await answer.wait();
  --answering_;
  shared_->answer_bytes.fetch_sub(weight);
}

}  // namespace firn::volume
