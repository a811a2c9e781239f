#include "firn/lifecycle/rules.h"

#include <utility>

#include "firn/metadata/due_keys.h"
#include "firn/metadata/entry_value.h"

namespace firn::lifecycle {

std::string encode_rules(const Rules& rules) { return metadata::encode_value(rules); }

Result<Rules> decode_rules(std::string_view value) { return metadata::decode_value<Rules>(value); }

Task<std::optional<StoredRules>> read_rules(metadata::Client& metadata, BucketId bucket) {
  const metadata::GetEntry query{.scope = bucket, .kind = std::string(metadata::kLifecycleKind)};
  CO_TRY_LET(const auto entry, co_await metadata.read(query));
  std::optional<StoredRules> stored;
  if (!entry) co_return stored;
  CO_TRY_LET(Rules rules, decode_rules(entry->value));
  stored = StoredRules{std::move(rules), {.scope = bucket, .kind = query.kind, .revision = entry->revision}};
  co_return stored;
}

}  // namespace firn::lifecycle
