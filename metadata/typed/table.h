#pragma once

#include <any>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <typeinfo>

#include "apply/applier.h"

namespace firn::metadata {

struct Context;

/// The traits of one typed command. `command_type` (define.h) makes them beside its apply function.
struct CommandType {
  const std::type_info* type;
  std::uint32_t level;
  /// Whether it makes the state grow. Such commands are rejected while a drive is full.
  bool (*grows)(const std::any& command);
  std::string (*encode)(const std::any& command);
  Answer (*apply)(Context& context, std::string_view payload);
};

/// Whether a query needs a snapshot, and with it a thread of the blocking pool.
enum class Snapshot : std::uint8_t { no, yes };

/// The traits of one typed query. `query_type` (define.h) makes them beside its function.
struct QueryType {
  const std::type_info* type;
  std::uint32_t level;
  Snapshot snapshot;
  Result<TypedResponse> (*run)(const Reader& state, const std::any& query);
};

struct CommandRow {
  std::uint32_t number;  ///< Stored in the log: never reuse one.
  const CommandType* type;
};

/// The commands and queries of one feature. Each is defined in the requests.cpp of its folder.
struct RequestTable {
  std::span<const CommandRow> commands;
  std::span<const QueryType* const> queries;
};
RequestTable version_requests();
RequestTable change_requests();
RequestTable lifecycle_requests();
RequestTable tier_requests();
RequestTable site_requests();
RequestTable replay_requests();
RequestTable import_requests();

/// The argument must be of a type that is in the tables.
const CommandType& command_type_of(const std::any& command);
const QueryType& query_type_of(const std::any& query);
TypedCommand encode_typed(const std::any& command);

/// Errc::feature_level_required if the level of the state is too low.
Result<TypedResponse> run_typed(const Reader& state, const std::any& query);

/// Errc::feature_level_required, with the remedy, if `level` is below `needed`.
Result<> check_level(std::uint32_t level, std::uint32_t needed);

}  // namespace firn::metadata
