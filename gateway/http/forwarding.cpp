#include "http/forwarding.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "firn/objects/store.h"
#include "s3/copy_source.h"
#include "s3/get_object.h"
#include "s3/handlers.h"
#include "s3/request_access.h"
#include "s3/version_ids.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kResponsePieceBytes = 256 << 10;
/// The result of a copy or a completed upload, after a byte of white space for each 15 seconds.
constexpr std::size_t kEarlyBodyBytesMax = 64 << 10;
/// Makes libcurl stop sending. It is no 5xx status, which a load balancer would count against the node.
constexpr unsigned kUnreadBodyStatus = 409;

class RelayedBody final : public ReplyBody {
 public:
  RelayedBody(std::unique_ptr<SiteRelay::Writer> writer, std::uint64_t length_bytes)
      : writer_(std::move(writer)),
        length_bytes_(length_bytes),
        piece_(std::min<std::uint64_t>(length_bytes, kResponsePieceBytes)) {}

  std::uint64_t length_bytes() const override { return length_bytes_; }
  Task<ByteView> next() override {
    CO_TRY_LET(const std::size_t count, co_await writer_->read(piece_));
    co_return ByteView(piece_).first(count);
  }

 private:
  const std::unique_ptr<SiteRelay::Writer> writer_;
  const std::uint64_t length_bytes_;
  std::vector<std::byte> piece_;
};

/// Whether the operation is about this site's own configuration or changes. Those on an object are forwarded even if a
/// replica would accept them, because the writer has the upload and reports the restore.
bool stays_at_site(const Operation& operation) { return operation.rules.is_local && operation.scope == Scope::bucket; }

/// The version that this replica would serve. It is only a proposal to the writer, so a failure is no error.
boost::asio::awaitable<std::optional<metadata::FoundObject>> find_local_version(const Request& request,
                                                                                BucketId replica) {
  const auto version = asked_version(request);
  if (!version || request.has_header("x-amz-server-side-encryption-customer-algorithm")) co_return std::nullopt;
  const metadata::ReadToken token = request.access->buckets().read_token();
  auto found = co_await request.store->find_version(replica, request.key, *version, true, token);
  if (!found || found->object.delete_marker) co_return std::nullopt;
  co_return *std::move(found);
}

Task<std::unique_ptr<ReplyBody>> read_locally(objects::Store& store, const metadata::FoundObject& found,
                                              ByteRange range) {
  const std::uint64_t size = found.object.size_bytes;
  if (range.offset > size || range.length > size - range.offset) co_return Errc::invalid_range;
  CO_TRY_LET(auto reader, store.read(found, range));
  CO_TRY(co_await reader->prepare());
  co_return body_of(std::move(reader));
}

}  // namespace

void Forwarding::reset() {
  accepted_.reset();
  was_forwarded_ = false;
  request_.relayed = nullptr;
  request_.local_range.reset();
}

Task<std::optional<Reply>> Forwarding::forward(const KnownBucket* bucket, const Operation* operation) {
  // The request fails anyway, but only its authentication tells how.
  if (bucket != nullptr && !bucket->found && bucket->failure) co_return std::optional<Reply>();
  metadata::Client& metadata = request_.access->buckets().client();
  const std::string name = bucket != nullptr ? bucket->name : std::string();
  // For a site's own configuration, the home only tells whether the bucket is missing or has not arrived yet.
  const bool is_own = operation != nullptr && stays_at_site(*operation);
  const bool is_known = bucket != nullptr && bucket->found.code() != Errc::no_such_bucket;
  if (is_own && is_known && !accepted_) co_return std::optional<Reply>();
  if (accepted_) {
    CO_TRY(co_await request_.relay->check_decides(metadata, name));
    if (is_own && is_known) co_return Errc::replica_not_ready;
    co_return std::optional<Reply>();
  }
  CO_TRY_LET(auto writer, co_await request_.relay->find_writer(metadata, name));
  if (!writer) co_return std::optional<Reply>();
  if (operation != nullptr && operation->rules.source == SourceRights::read) {
    CO_TRY(co_await check_source_is_elsewhere(request_));
  }
  const bool gets_object = operation != nullptr && operation->handle == get_object;
  const metadata::Bucket* const replica = gets_object && bucket != nullptr && bucket->found ? &*bucket->found : nullptr;
  Result<Reply> reply = co_await relay(std::move(writer), replica);
  if (reply) co_return std::optional(*std::move(reply));
  // The catalog has an error of its own for an unknown outcome. In S3 it is any 5xx.
  Error failure = std::move(reply).error();
  if (failure.code == Errc::ambiguous && operation != nullptr) failure.code = Errc::site_unreachable;
  co_return failure;
}

Task<std::optional<Reply>> Forwarding::forward(std::string_view bucket) {
  if (request_.relay == nullptr) co_return std::optional<Reply>();
  const KnownBucket* const known = co_await request_.access->buckets().load(bucket);
  if (!concerns(known)) co_return std::optional<Reply>();
  co_return co_await forward(known, nullptr);
}

RelayedRequest Forwarding::describe() const {
  std::string head = fmt::format("{} {} HTTP/1.{}\r\n", head_.method_text(), head_.target(), head_.http_1_1() ? 1 : 0);
  for (const auto& field : head_.fields()) {
    head.append(field.name_string()).append(": ").append(field.value()).append("\r\n");
  }
  head += "\r\n";
  const Arrival& arrival = request_.access->arrival();
  return {.head = std::move(head),
          .request_id = request_.request_id,
          .source_address = std::string(request_.source_address),
          .tls = request_.tls,
          .secure = arrival.secure,
          .tls_version = std::string(arrival.tls_version),
          .host_bucket = std::string(host_bucket_)};
}

/// The body has no payload mode yet, so it yields its bytes with their aws-chunked framing.
SiteRelay::Upload Forwarding::upload() {
  const bool only_reads = request_.method == Verb::get || request_.method == Verb::head;
  SiteRelay::Upload upload{.awaits_continue = body_->awaits_continue(),
                           .is_read = only_reads && body_->exhausted(),
                           .read = [this](MutableBytes into) { return body_->read(into); },
                           .interrupt = [this] { body_->interrupt(); }};
  if (!head_.chunked()) upload.length_bytes = head_.content_length().value_or(0);
  return upload;
}

Task<Reply> Forwarding::relay(std::unique_ptr<SiteRelay::Writer> writer, const metadata::Bucket* replica) {
  std::optional<metadata::FoundObject> local;
  if (replica != nullptr && body_->exhausted()) local = co_await find_local_version(request_, replica->id);
  RelayedRequest relayed = describe();
  if (local) relayed.local_version = version_mark(request_.key, local->object);
  CO_TRY_LET(RelayedResponse response, co_await writer->send(std::move(relayed), upload()));
  Reply reply;
  if (local && response.local_range) {
    auto stream = co_await read_locally(*request_.store, *local, *response.local_range);
    if (stream) {
      reply.stream = *std::move(stream);
    } else {
      CO_TRY_LET(response, co_await writer->send(describe(), upload()));
    }
  }
  was_forwarded_ = true;
  reply.status = response.status;
  reply.headers = std::move(response.headers);
  if (request_.method == Verb::head) {
    reply.head_length = response.content_length;
  } else if (response.is_early) {
    CO_TRY(co_await read_early_body(*writer, reply));
  } else if (!reply.stream) {
    reply.stream = std::make_unique<RelayedBody>(std::move(writer), response.content_length.value_or(0));
  }
  co_return reply;
}

/// The session sends its own white space meanwhile.
Task<> Forwarding::read_early_body(SiteRelay::Writer& writer, Reply& reply) {
  request_.may_take_long = true;
  reply.content.resize(kEarlyBodyBytesMax);
  const MutableBytes room = std::as_writable_bytes(std::span(reply.content));
  CO_TRY_LET(const std::size_t count, co_await writer.read(room));
  // Only a further read tells a complete body from a broken connection.
  CO_TRY_LET(const std::size_t more, co_await writer.read(room.last(1)));
  if (more > 0) co_return error(Errc::internal, "the writer's early response is too large");
  reply.content.resize(count);
  co_return Unit{};
}

boost::asio::awaitable<Error> Forwarding::as_retryable(Error failure) const {
  if (failure.code != Errc::read_only_replica || request_.relay == nullptr) co_return failure;
  if (!accepted_) {
    const Result<bool> forwards = co_await request_.relay->forwards(request_.access->buckets().client());
    if (!forwards.value_or(false)) co_return failure;
  }
  co_return client_error(Errc::replica_not_ready, "The bucket is moving to another site. Try again.");
}

Task<bool> Forwarding::unwrap(SiteRelay& relay) {
  const std::function<std::string_view(std::string_view)> header = [this](std::string_view name) {
    return request_.header(name);
  };
  CO_TRY_LET(accepted_, co_await relay.accept(header));
  if (!accepted_) co_return false;
  request_.relayed = &accepted_->request;
  request_.request_id = accepted_->request.request_id;
  const std::optional<std::uint64_t> outer_length = head_.content_length();
  // These refer to the outer head.
  request_.raw_path = "/";
  request_.headers = &MessageHead::no_fields();
  request_.bucket.clear();
  request_.key.clear();
  CO_TRY(head_.parse(accepted_->request.head));
  if (!head_.chunked() && outer_length != head_.content_length().value_or(0)) {
    co_return client_error(Errc::bad_request, "A proxy between the sites has changed the length of the body.");
  }
  body_->state_length(head_.content_length());
  co_return true;
}

Result<> Forwarding::check_sender() const { return accepted_->refusal ? Result<>(*accepted_->refusal) : Result<>(); }

Reply Forwarding::wrap(const Reply& reply, std::optional<std::uint64_t>& content_length,
                       const TextPairs& cors_headers) const {
  RelayedResponse response{.status = reply.status, .content_length = content_length};
  for (const auto& header : reply.headers) {
    if (header.first == "Transfer-Encoding") {
      response.is_early = true;
    } else {
      response.headers.push_back(header);
    }
  }
  response.headers.insert(response.headers.end(), cors_headers.begin(), cors_headers.end());
  if (reply.status < 300) response.local_range = request_.local_range;
  Reply outer{.status = body_->exhausted() ? 200 : kUnreadBodyStatus, .headers = accepted_->seal(response)};
  if (response.is_early) {
    outer.add("Transfer-Encoding", "chunked");
  } else if (!content_length || request_.method == Verb::head) {
    content_length = 0;
  }
  return outer;
}

}  // namespace firn::gateway
