#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/iceberg/json_shape.h"

/// Edits that table and view metadata have in common.
namespace firn::iceberg {

/// In an update, the id that stands for the item added last.
inline constexpr std::int64_t kLastAdded = -1;
/// Bounds the work of one commit. Removals of snapshots and refs do not count: an expiry has one update for each.
inline constexpr std::size_t kUpdatesMax = 10'000;

/// Errc::commit_conflict: the client must refresh its metadata and retry.
template <class... Args>
Error conflict(fmt::format_string<Args...> format, Args&&... args) {
  return client_error(Errc::commit_conflict, fmt::format(format, std::forward<Args>(args)...));
}

/// The two measures that the parser limits. A scalar has one value and depth 0.
struct TreeSize {
  std::size_t values = 0, depth = 0;

  void add_child(TreeSize inner) {
    values += inner.values;
    depth = std::max(depth, inner.depth + 1);
  }
};
TreeSize measure_tree(const json::value& tree);

/// Removes the members that are null. Java's readers reject most of them.
void drop_nulls(json::object& object);

/// The member `name`, which is created if absent.
json::array& list_in(json::object& object, std::string_view name);
json::object& map_in(json::object& object, std::string_view name);

/// The object in `list` whose member `id_name` is `id`, or null.
const json::object* find_by_id(const json::array& list, std::string_view id_name, std::int64_t id);
/// One more than the highest id in `list`, and at least `first`.
Result<std::int64_t> next_id(const json::array& list, std::string_view id_name, std::int64_t first);
Result<> check_unique_ids(const json::array& list, std::string_view id_name);
/// Resolves kLastAdded, and checks that `list` has the id.
Result<std::int64_t> resolve_id(const json::array& list, std::string_view id_name, std::int64_t id,
                                std::optional<std::int64_t> last_added);

/// Removes the objects for which `remove` holds and keeps the order of the rest.
template <class Predicate>
void remove_items(json::array& list, Predicate remove) {
  std::size_t kept = 0;
  for (json::value& item : list) {
    if (remove(std::as_const(item).as_object())) continue;
    if (&item != &list[kept]) list[kept] = std::move(item);
    ++kept;
  }
  list.resize(kept);
}

Result<> check_uuid(std::string_view uuid);
/// The requirements assert-table-uuid and assert-view-uuid. `label` begins the message.
Result<> require_uuid(const json::object& requirement, std::string_view uuid, std::string_view label);
std::string_view without_trailing_slashes(std::string_view location);

/// The updates of the same names. An assigned UUID cannot be replaced.
Result<> assign_uuid(json::object& document, std::string_view member, const json::object& update);
Result<> set_location(json::object& document, const json::object& update);
Result<> set_properties(json::object& document, const json::object& update);
Result<> remove_properties(json::object& document, const json::object& update);

/// Checks that `update` is an object with an action, and returns the action.
Result<std::string_view> action_of(const json::value& update);
/// Checks that `requirement` is an object with a type, and returns the type.
Result<std::string_view> type_of(const json::value& requirement);

}  // namespace firn::iceberg
