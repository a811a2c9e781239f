// Finds a stored LDAP user or group by the names that people type.
#include <algorithm>
#include <string>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/identity/edits.h"

namespace firn::identity {
namespace {

/// Equal for DNs that differ only in case, escapes and optional spaces.
std::string folded_dn(std::string_view dn) {
  std::string folded, part, byte;
  const auto end_part = [&] {
    folded += lower_case(trimmed(part)) + '\0';
    part.clear();
  };
  bool is_value = false;
  for (std::size_t at = 0; at < dn.size(); ++at) {
    byte.clear();
    if (dn[at] == ',' || dn[at] == '+' || (dn[at] == '=' && !is_value)) {
      end_part();
      folded += dn[at];
      is_value = dn[at] == '=';
    } else if (dn[at] != '\\' || at + 1 == dn.size()) {
      part += dn[at];
    } else if (from_hex(dn.substr(at + 1, 2), byte)) {
      part += byte;
      at += 2;
    } else {
      part += dn.substr(++at, 1);
    }
  }
  end_part();
  return folded;
}

}  // namespace

const Entity* find_ldap_entity(const View& view, EntityKind kind, std::string_view name) {
  const Entity* const exact = view.entity(kind, kDefaultAccount, name);
  if (exact != nullptr && is_ldap(*exact)) return exact;
  if (name.empty()) return nullptr;
  const bool is_dn = name.find('=') != std::string_view::npos;
  const std::string dn = folded_dn(name);
  std::vector<const Entity*> named, others;
  for (const Entity* const entity : view.entities(kind, kDefaultAccount)) {
    if (is_dn && is_ldap(*entity) && folded_dn(entity->name) == dn) named.push_back(entity);
    const auto& entry = entity->ldap;
    if (entry && (is_dn ? folded_dn(entry->moved_to) == dn : equal_ignoring_case(entry->login, name))) {
      others.push_back(entity);
    }
  }
  if (others.size() > 1) std::erase_if(others, [](const Entity* each) { return each->ldap && each->ldap->is_absent; });
  const std::vector<const Entity*>& found = named.empty() ? others : named;
  return found.size() == 1 ? found.front() : nullptr;
}

}  // namespace firn::identity
