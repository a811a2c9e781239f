#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "firn/base/ids.h"

/// Members are stored and sent by position (wire.h): append only.
namespace firn::identity {

/// A point in the log of one site's directory.
struct Position {
  std::uint64_t sequence = 0;
  std::uint64_t stamp = 0;  ///< Random, so two logs never share a position after they fork.
  friend bool operator==(const Position&, const Position&) = default;
};

/// Orders the states of a directory that sites share.
struct Version {
  std::uint64_t term = 0;      ///< The term of the home that made the state.
  std::uint64_t sequence = 0;  ///< In that site's log.
  friend auto operator<=>(const Version&, const Version&) = default;
};

/// The relation of this site's directory to those of other sites.
struct Source {
  Uuid history;  ///< Names the directory that the sites share. Zero: this site's is its own.
  Uuid manager;  ///< The site that changes it. Zero: this site does.
  std::string manager_name;
  Version version;    ///< The manager stores only the term: its sequence is that of its log.
  Uuid peer;          ///< The site that this one last copied from, or zero.
  Position followed;  ///< In the log of `peer`.
  friend bool operator==(const Source&, const Source&) = default;
};

}  // namespace firn::identity
