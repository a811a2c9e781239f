#pragma once

#include <cstdint>
#include <string_view>

namespace firn::metadata {

/// Identifies an entry's proposal. Member 0 is for logs that cannot duplicate proposals.
struct Origin {
  std::uint64_t member = 0;
  std::uint64_t start = 0;  ///< Which start of the member's process.
  std::uint64_t sequence = 0;
  friend bool operator==(const Origin&, const Origin&) = default;
};

/// A log entry as the state machine sees it.
struct LogEntry {
  enum class Kind : std::uint8_t {
    nothing = 0,  ///< The log's own affair.
    command = 1,
    fence = 2,  ///< Rejects later commands that the origin's member proposed before `origin`.
    leap = 3,   ///< An epoch bump: any entries that followed the previous one were lost (leap.h).
  };
  Kind kind = Kind::command;
  Origin origin;
  std::string_view command;  ///< For Kind::leap, the output of `encode_leap`.
};

}  // namespace firn::metadata
