#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actions.h"
#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "firn/gateway/authorizer.h"
#include "firn/identity/directory.h"
#include "firn/identity/external.h"
#include "firn/ldap/server.h"
#include "form.h"
#include "xml_writer.h"

namespace firn::iam_api {

using identity::Entity;
using identity::EntityKind;
using identity::ManagedPolicy;
using identity::OidcProvider;
using identity::Transaction;

/// An IAM request against one state of the directory. It reaches only the caller's account.
/// Lookups fail with Errc::no_such_entity. A change may invalidate their results.
struct Call {
  const Action& action;
  const Form& form;
  const identity::Principal& caller;
  const identity::View& view;  ///< The transaction, for a handler that has one.
  UnixMs now = 0;
  XmlWriter xml = {};  ///< The contents of the result element.

  /// The kind of entity that the action targets.
  EntityKind kind() const;
  /// The entity that the action targets. Null for a root that leaves out an optional UserName.
  Result<const Entity*> entity_or_root() const;
  Result<const Entity*> entity() const;
  Result<const Entity*> entity(EntityKind kind, std::string_view name) const;
  /// The account's own policy, or a built-in one.
  Result<const ManagedPolicy*> policy(std::string_view arn) const;
  /// The policy that PolicyArn names. Errc::access_denied if it is built in.
  Result<const ManagedPolicy*> own_policy() const;
  Result<const OidcProvider*> provider() const;
};

struct StsCall {
  const Form& form;
  identity::PrincipalPtr caller;  ///< Null for an unsigned request.
  gateway::Access& access;
  identity::Directory& directory;
  identity::WebTokens& tokens;
  UnixMs now = 0;
  ldap::Server* ldap = nullptr;  ///< Null unless LDAP is configured.
  std::string_view source_address = {};
  XmlWriter xml = {};
};

/// The names that AWS's API has for a kind of entity.
struct KindNames {
  std::string_view noun, element, list, name, new_name, id;
  std::size_t name_bytes_max;
};
const KindNames& names_of(EntityKind kind);

/// The account's own policy, or a built-in one. Otherwise null.
const ManagedPolicy* find_policy(const identity::View& view, std::string_view account, std::string_view arn);
bool is_root(const identity::Principal& principal);
void write_tags(XmlWriter& xml, const Pairs& tags);

/// The positions of one page among `keys`, in the keys' order without regard to case. Writes IsTruncated and Marker.
Result<std::vector<std::size_t>> select_page(Call& call, const std::vector<std::string>& keys);

/// Sorts the items by `key_of`, and returns the page that Marker and MaxItems select.
template <class Item, class KeyOf>
Result<std::vector<Item>> page_of(Call& call, const std::vector<Item>& items, KeyOf key_of) {
  std::vector<std::string> keys;
  keys.reserve(items.size());
  for (const Item& item : items) keys.push_back(std::invoke(key_of, item));
  TRY_LET(const auto positions, select_page(call, keys));
  std::vector<Item> page;
  page.reserve(positions.size());
  for (const std::size_t position : positions) page.push_back(items[position]);
  return page;
}

/// Drops the records outside PathPrefix.
template <class Record>
void filter_by_path(const Call& call, std::vector<const Record*>& records) {
  const std::string prefix = call.form.text("PathPrefix");
  std::erase_if(records, [&](const Record* record) { return !record->path.starts_with(prefix); });
}

/// Replaces a record, for handlers that have no use for the stored one.
template <class Record>
Result<> store(Transaction& changes, Record record) {
  TRY(changes.put(std::move(record)));
  return Unit{};
}

template <class Range, class Value>
bool contains(const Range& range, const Value& value) {
  return std::ranges::find(range, value) != range.end();
}

/// Compares names without regard to case.
template <class NameValues>
auto find_named(NameValues& pairs, std::string_view name) {
  return std::ranges::find(pairs, lower_case(name), [](const auto& pair) { return lower_case(pair.first); });
}

}  // namespace firn::iam_api
