#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// Every bound of the HTTP layer, in one place. None is configurable: each is a property of S3 or of a sane client.
namespace firn::gateway::limits {

/// Request line and headers together. AWS takes 8 KiB of headers; a percent-encoded key of 1,024 bytes adds 3 KiB to
/// the line and as much to x-amz-copy-source, ten encoded tags 11.5 KiB, a session token in a presigned query 2 KiB.
inline constexpr std::size_t kHeadBytesMax = 32 * 1024;
/// A signed upload with checksums and metadata has some 30; the bound keeps the checks that compare headers cheap.
inline constexpr std::size_t kHeaderFieldsMax = 256;
/// No S3 operation knows more than 20.
inline constexpr std::size_t kQueryParametersMax = 128;
/// Holds nearly every head in one read, and is all that an idle connection keeps.
inline constexpr std::size_t kInputInitialBytes = 8 * 1024;
/// How far a read may extend past its payload: the next chunk's header and little else, since these bytes need an extra
/// copy.
inline constexpr std::size_t kReadAheadBytes = 1024;
/// One line of the chunked transfer coding, extensions included.
inline constexpr std::size_t kTransferLineBytesMax = 256;
/// Trailers of the chunked transfer coding; S3 has none, so they are skipped.
inline constexpr std::size_t kTransferTrailerBytesMax = 8 * 1024;

/// From a request's first byte to the end of its head.
inline constexpr std::chrono::seconds kHeadDeadline{30};
inline constexpr std::chrono::seconds kHandshakeDeadline{10};
/// Longer than the SDKs' 60 s idle timeout, so that the server does not close a connection that is being reused.
inline constexpr std::chrono::seconds kIdleDeadline{90};
/// How long a peer may stall while sending a body or reading a response. Transferred bytes replenish it at the rate
/// below.
inline constexpr std::chrono::seconds kProgressPatience{30};
/// The same for reading an object. Engines keep a stream open while they process it, which S3 allows for about five
/// minutes.
inline constexpr std::chrono::seconds kReaderPatience{300};
inline constexpr std::uint64_t kProgressBytesPerSecondMin = 1024;
/// Stricter limits on senders while upload or document memory is scarce: an idle sender may hold 3 MiB. The timeout is
/// shorter than the wait after which other clients get SlowDown. Ten parallel parts on a slow link still exceed the
/// rate.
inline constexpr std::chrono::seconds kPatienceWhenShort{3};
inline constexpr std::uint64_t kBytesPerSecondMinWhenShort = 4 * 1024;
/// Memory counts as scarce once an upload has waited this long for it.
inline constexpr std::chrono::seconds kMemoryWaitMax{1};
/// How often deadlines are looked at: one timer per thread, none per connection.
inline constexpr std::chrono::seconds kSweepInterval{1};
/// The longest silence towards a client during a long operation: half the Java SDK's 30 s timeout. An earlier failure
/// still gets its own HTTP status.
inline constexpr std::chrono::seconds kSilenceMax{15};

/// A session that sends a large body to a fast client yields to the thread's other sessions after this many bytes.
inline constexpr std::uint64_t kTurnBytes = 4 * 1024 * 1024;
/// A session that receives a chunked body yields after this much framing: 750 signatures, or a few milliseconds. With
/// 64 KiB chunks that is once per 48 MiB.
inline constexpr std::uint64_t kFramingTurnBytes = 64 * 1024;

/// An unread body is drained if at most this much is left, which costs less than a new connection.
inline constexpr std::uint64_t kDrainBytesMax = 1024 * 1024;
/// How much is discarded before closing on a client that is still sending. Most clients read the response only after
/// their last byte. The largest default part size in the SDKs is 64 MiB.
inline constexpr std::uint64_t kLingerBytesMax = 64 * 1024 * 1024;
inline constexpr std::chrono::seconds kLingerDeadline{10};

}  // namespace firn::gateway::limits
