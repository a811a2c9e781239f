#include "changes/catalog_changes.h"

#include <string>
#include <utility>

#include "changes/change_log.h"
#include "firn/metadata/entry_value.h"
#include "site_settings/scan_settings.h"

namespace firn::metadata {

Result<> record_namespace(Context& context, BucketId bucket, const NamespaceName& levels, const Namespace* row) {
  Change change{.kind = Change::Kind::catalog_changed};
  for (const std::string& level : levels) change.key.append(change.key.empty() ? "" : "\x1F").append(level);
  change.entry_kind = row != nullptr ? kNamespaceChange : kNamespaceDropped;
  if (row != nullptr) change.value = encode_value(Namespace{.properties = row->properties});
  return record_change(context, bucket, std::move(change));
}

Result<> record_table(Context& context, const Table& table) {
  return record_change(context, table.bucket, table_change(table));
}

}  // namespace firn::metadata
