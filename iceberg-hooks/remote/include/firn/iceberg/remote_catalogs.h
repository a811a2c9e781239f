#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/iceberg/table_access.h"
#include "firn/metadata/catalog.h"
#include "firn/metadata/client.h"

namespace firn {
class Runtime;
namespace objects {
class Store;
}
}  // namespace firn

namespace firn::iceberg {

enum class CatalogAuth : std::uint8_t { none = 0, bearer = 1, oauth2 = 2 };

/// How to reach a catalog. Members are stored by position (wire.h): append only.
struct CatalogSettings {
  std::string url;
  std::string warehouse;
  CatalogAuth auth = CatalogAuth::none;
  std::string client_id;              ///< For OAuth2.
  std::string secret;                 ///< The bearer token, or the OAuth2 client secret.
  std::string scope;                  ///< For OAuth2. Empty: "catalog".
  std::string token_url;              ///< For OAuth2. Empty: the catalog's own endpoint.
  std::string ca_pem;                 ///< The certificates to trust. Empty: the system's.
  std::uint32_t timeout_seconds = 0;  ///< Without a byte from the catalog. Zero: 30.
  using Fields = std::vector<std::pair<std::string, std::string>>;
  Fields headers = {};             ///< For the catalog and the token endpoint. Their values count as secrets.
  Fields token_parameters = {};    ///< For OAuth2. They replace the defaults, and an empty one is omitted.
  bool basic_client_auth = false;  ///< For OAuth2: the client id and the secret go in a header.
  std::string proxy = {};
};

/// A configured catalog, without its secrets.
struct RemoteCatalog {
  std::string name;
  /// Random. A catalog that is removed and added again gets another id, so state kept under the old one is stale.
  std::string id;
  std::string url;
  std::string warehouse;  ///< May be empty.
  UnixMs added_ms = 0;
  CatalogAuth auth = CatalogAuth::none;
};

struct RemoteListing {
  std::vector<metadata::TableName> tables;
  std::vector<std::string> skipped;  ///< A sentence for each of the first 100 namespaces that could not be listed.
};

/// A table of a remote catalog whose files are in this store.
struct RemoteTable {
  std::unique_ptr<TableAccess> access;  ///< Must not outlive the RemoteCatalogs.
  TableVersion version;                 ///< As loaded by `open`.
  metadata::Bucket bucket;              ///< Holds the table's location.
};

/// The other Iceberg REST catalogs whose tables Firn maintains. See docs/internals/decisions/0045.
///
/// Threads: callable from any io thread. No call waits for a catalog other than the one it names.
/// Errors: every error has a `message` for operators, without secrets. Errc::not_found: no such catalog.
/// Errc::io_error: the catalog is unreachable or its response is invalid. Errc::access_denied: it rejects the
/// credentials. Cancelling the calling coroutine aborts its request.
class RemoteCatalogs {
 public:
  /// The arguments must outlive this object. Destroy it after the runtime has stopped.
  RemoteCatalogs(Runtime& runtime, objects::Store& store);
  ~RemoteCatalogs();

  /// Aborts the requests under way. Later ones fail with Errc::cancelled. Any thread.
  void stop();

  /// Checks that the catalog responds and accepts the credentials, then stores the settings durably. With `replace` the
  /// name may exist, and keeps its id if the URL and the warehouse stay. Errc::invalid_argument; already_exists if a
  /// catalog or a bucket has the name.
  Task<RemoteCatalog> add(std::string name, CatalogSettings settings, bool replace);
  /// Changes nothing in the catalog or in its tables. A running job fails at its next load or commit.
  Task<> remove(std::string_view name);

  /// In name order. Reads only Firn's metadata.
  Task<std::vector<RemoteCatalog>> list();
  /// Resolves the first part of CATALOG/NAMESPACE.TABLE. Errc::not_found means that `name` can only be a warehouse.
  /// Reads only Firn's metadata.
  Task<RemoteCatalog> find(std::string_view name);

  /// The tables of all namespaces, including those whose files are elsewhere.
  Task<RemoteListing> list_tables(std::string_view catalog);
  /// Succeeds if the catalog responds and accepts the credentials.
  Task<> check(std::string_view catalog);
  /// The table's current metadata location, which changes with every commit. Cheaper than `open`, for polling.
  /// Errc::no_such_table.
  Task<std::string> poll(std::string_view catalog, const metadata::TableName& table);
  /// Loads a table. Errc::no_such_table. Errc::unprocessable, with the reason, if Firn must not maintain it: its files
  /// are not in this store, or its location overlaps a table of the built-in catalog.
  Task<RemoteTable> open(std::string_view catalog, const metadata::TableName& table);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::iceberg
