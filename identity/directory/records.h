#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "firn/base/result.h"
#include "firn/identity/model.h"
#include "firn/identity/principal.h"

/// The directory's records in memory. docs/internals/formats/identity.md describes their stored form.
namespace firn::identity {

/// The first letter of a record's key.
enum class RecordType : char {
  account = 'a',
  entity = 'e',
  key = 'k',
  provider = 'o',
  policy = 'p',
  shared = 's',  ///< Bytes that all sites have.
  local = 'l',   ///< Bytes that never leave this site.
};

std::string record_key(RecordType type, std::string_view id);
inline bool has_type(std::string_view key, RecordType type) { return key.starts_with(static_cast<char>(type)); }

/// The id of the token key, as a shared and as a local record. The local one seals the sessions of the server's root.
inline constexpr std::string_view kTokenKeyId = "token-key";
/// The key of the local record that blocks an access key at this site.
std::string block_key(std::string_view access_key);

inline constexpr std::string_view kBuiltInAccount = "aws";
/// A log row holds a record's old and new value, and must fit into one entry.
inline constexpr std::size_t kRecordBytesMax = 120 << 10;

struct Bytes {
  std::string bytes;
};

/// Immutable once it is shared.
struct Record {
  using Value = std::variant<Account, Entity, ManagedPolicy, AccessKey, OidcProvider, Bytes>;
  std::string key;
  Value value;
  /// The inline policies, the default version or a service account's policy. One that does not parse is null.
  std::vector<NamedPolicy> policies = {};
  policy::PolicyPtr trust = {};
  bool is_built_in = false;  ///< It is not stored.
};
/// Shared by all snapshots that have the record.
using RecordPtr = std::shared_ptr<const Record>;

/// Parses the record's policies.
RecordPtr make_record(std::string key, Record::Value value);
std::string encode_record(const Record& record);
/// Errc::corrupt, unsupported_version.
Result<RecordPtr> decode_record(const std::string& key, std::string_view value);

/// Stands in for a record that is sealed under a missing master key, and is never stored. An access key becomes an
/// inactive key of the root without a secret, so that it can be deleted. Null if the record is left out.
RecordPtr make_stand_in(const std::string& key);
bool is_stand_in(const Record& record);

/// A change of one record, with encoded values. An empty value means that the record is absent. Stored by position
/// (wire.h): append only.
struct RecordChange {
  std::string key, after, before;
};

/// All records, under their keys and under the keys of their indexes.
///
/// It is a persistent treap: a copy costs nothing, and a change copies one path and leaves other copies as they are.
class Records {
 public:
  /// Has the default account and the built-in policies.
  static const Records& initial();

  const Record* find(std::string_view key) const;
  template <class T>
  const T* get(std::string_view key) const {
    const Record* const record = find(key);
    return record == nullptr ? nullptr : std::get_if<T>(&record->value);
  }
  /// Visits the keys that begin with `prefix` in order, while `visit` returns true.
  void scan(std::string_view prefix, const std::function<bool(const Record&)>& visit) const;
  /// The same for the stored records whose key is above `after`.
  void scan_stored(std::string_view after, const std::function<bool(const Record&)>& visit) const;
  template <class T>
  std::vector<const T*> list(std::string_view prefix) const {
    std::vector<const T*> found;
    scan(prefix, [&found](const Record& record) {
      found.push_back(&std::get<T>(record.value));
      return true;
    });
    return found;
  }
  std::size_t size() const { return size_; }

  void put(const RecordPtr& record);
  void erase(const std::string& key);
  /// Puts the record, or erases it if `value` is empty.
  Result<> apply(const std::string& key, std::string_view value);

  struct Node;

 private:
  void drop_index(const Record& record);

  std::shared_ptr<const Node> root_;
  std::size_t size_ = 0;
};

bool has_token_key(const Records& records, RecordType type);

/// The keys of the indexes. With an empty last argument, each is the prefix of a listing.
std::string canonical_index(std::string_view canonical_id);
std::string entity_index(EntityKind kind, std::string_view account, std::string_view name);
std::string policy_index(std::string_view account, std::string_view name);
std::string key_index(std::string_view account, std::string_view user, std::string_view id);
std::string provider_index(std::string_view account, std::string_view url);

std::string_view without_scheme(std::string_view url);
/// Null if no policy has exactly this ARN.
const Record* find_policy(const Records& records, std::string_view arn);
/// The account's own policy of that name, or else a built-in one.
const Record* find_policy(const Records& records, std::string_view account, std::string_view name);

}  // namespace firn::identity
