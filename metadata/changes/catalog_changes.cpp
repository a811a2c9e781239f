#include "changes/catalog_changes.h"

#include <string>
#include <utility>

#include "changes/change_log.h"
#include "firn/metadata/entry_value.h"

namespace firn::metadata {

Result<> record_namespace(Context& context, BucketId bucket, const NamespaceName& levels, const Namespace* row) {
  Change change{.kind = Change::Kind::catalog_changed};
  for (const std::string& level : levels) change.key.append(change.key.empty() ? "" : "\x1F").append(level);
  change.entry_kind = row != nullptr ? kNamespaceChange : kNamespaceDropped;
  if (row != nullptr) change.value = encode_value(Namespace{.properties = row->properties});
  return record_change(context, bucket, std::move(change));
}

Result<> record_table(Context& context, const Table& table) {
  // The bucket's id, revisions and the state of the pins have no meaning at another site.
  const Table portable{.id = table.id,
                       .kind = table.kind,
                       .state = table.state,
                       .name = table.name,
                       .pointer = table.pointer,
                       .modified_ms = table.modified_ms,
                       .guard_off = table.guard_off,
                       .purge = table.purge,
                       .policy = table.policy};
  return record_change(context, table.bucket,
                       {.kind = Change::Kind::catalog_changed,
                        .key = to_string(table.id),
                        .entry_kind = std::string(kTableChange),
                        .value = encode_value(portable)});
}

}  // namespace firn::metadata
