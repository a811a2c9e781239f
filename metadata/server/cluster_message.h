#pragma once

#include <string>
#include <string_view>

namespace firn::metadata {

// The messages between metadata nodes: version (1), kind (1), payload. docs/internals/formats/raft-log.md.
inline constexpr char kClusterMessageVersion = 1;
inline constexpr char kRaftMessage = 1;        ///< raft-rs's own.
inline constexpr char kJoinRequest = 2;        ///< member (8): let me in.
inline constexpr char kSnapshotRefused = 3;    ///< member (8): could not fetch the offered snapshot.
inline constexpr char kTerm = 4;               ///< term (8) of the sender's log, which gives its recovery generation.
inline constexpr char kKeepLog = 5;            ///< entry (8): the first that some member still needs.
inline constexpr char kTimeAsked = 6;          ///< a number (8) chosen by the sender. Requests the time.
inline constexpr char kTime = 7;               ///< that number (8), milliseconds since 1970 (8).
inline constexpr char kAppliesTimeResets = 8;  ///< that number (8). Follows kTime: the sender knows `resets_time`.

struct ClusterMessage {
  char kind = 0;  ///< 0: none that this build knows.
  std::string_view payload;
};

inline std::string make_message(char kind, std::string_view payload) {
  std::string message{kClusterMessageVersion, kind};
  return message.append(payload);
}

inline ClusterMessage parse_message(std::string_view message) {
  if (message.size() < 2 || message[0] != kClusterMessageVersion) return {};
  return {message[1], message.substr(2)};
}

}  // namespace firn::metadata
