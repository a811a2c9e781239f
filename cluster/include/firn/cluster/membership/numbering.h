#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/config/config.h"
#include "firn/metadata/map_record.h"

namespace firn::server {

// Node numbers that the cluster assigns: docs/internals/formats/node-numbers.md. No I/O.

using NodeAddress = config::Config::Node;

/// Release 0.3.0 takes a node's position in the list for its number.
inline constexpr std::uint32_t kLevelOfAssignedNumbers = 4;

/// A node's number and the addresses of all members. Each node keeps it on its drives, for a start without a leader.
struct Numbering {
  enum class State : std::uint8_t {
    member,
    drained,  ///< No shard is left on its drives.
    retired,  ///< It was running when it was retired.
  };

  Uuid cluster;
  NodeId own;
  State state = State::member;
  std::map<NodeId, NodeAddress> nodes;
  std::uint64_t map_version = 0;  ///< Orders the copies on a node's drives.
  friend bool operator==(const Numbering&, const Numbering&) = default;
};

/// With a version and a checksum.
std::string encode(const Numbering& numbering);
/// Errc::corrupt, or unsupported_version.
Result<Numbering> decode_numbering(std::string_view text);

/// Replaces the list and the own position in `cluster` by the numbering. A listed name that differs only in its domain
/// replaces the stored one. Errc::invalid_argument if the number belongs to another address than this node's.
Result<> apply_numbering(const Numbering& numbering, config::Config::Cluster& cluster);

/// Sent to any node by one that does not know its number.
struct NumberRequest {
  NodeAddress address;
  std::uint32_t position = 0;  ///< In the sender's list.
  bool may_be_new = true;      ///< False if its drives have metadata.
  /// The drained node whose drives it has; zero if there is none.
  Uuid previous_cluster;
  NodeId previous;
};

struct NumberResponse {
  std::optional<Numbering> numbering;  ///< Its `own` is the sender's number.
  std::string why_waiting;             ///< If both are empty, the responder knows no cluster.
  bool is_retired = false;             ///< The request's `previous` node is retired.
};

std::string encode(const NumberRequest& request);
std::string encode(const NumberResponse& response);
Result<NumberRequest> decode_number_request(std::string_view text);
Result<NumberResponse> decode_number_response(std::string_view text);

/// The member at this address; 0 if there is none.
NodeId number_at(const std::map<NodeId, NodeAddress>& nodes, const NodeAddress& address);
/// The last node that was retired at this address; 0 if there is none.
NodeId last_retired_at(const metadata::MapRecord& map, const NodeAddress& address);
/// The number that the map has for the sender, else its position if that was never used, else the next unused one.
/// Errc::feature_level_required if the last needs a higher level.
Result<NodeId> choose_number(const metadata::MapRecord& map, const std::vector<NodeId>& members,
                             const NumberRequest& request, std::uint32_t feature_level);

}  // namespace firn::server
