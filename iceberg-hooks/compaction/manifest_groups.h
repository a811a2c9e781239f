#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "view.h"

/// Chooses the manifests that a commit rewrites.
namespace firn::iceberg::compaction {

bool loses_files(const ManifestIndex& manifest, const IdSet& removed);
bool is_own_manifest(const std::shared_ptr<const ManifestIndex>& manifest);

/// The manifests that lose files, and the small ones that are worth merging. A manifest is not rewritten only to
/// take in a few smaller ones, unless `thorough` is set and another writer made it.
Manifests select_manifests(const View& view, const IdSet& removed, bool thorough);

/// The schema that must stay in the header when the manifest is rewritten, if the current one has other column names.
/// ClickHouse takes the names in a file without field ids from there.
std::optional<std::int64_t> schema_to_keep(const View& view, const ManifestIndex& manifest);

/// Each group becomes one manifest. Its members have equal content, spec, Avro layout and schema to keep.
std::vector<Manifests> group_manifests(const View& view, const Manifests& selected);

}  // namespace firn::iceberg::compaction
