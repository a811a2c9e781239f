#pragma once

#include <memory>
#include <vector>

#include "view.h"

/// Chooses the manifests that a commit rewrites.
namespace firn::iceberg::compaction {

bool loses_files(const ManifestIndex& manifest, const IdSet& removed);
bool is_own_manifest(const std::shared_ptr<const ManifestIndex>& manifest);

/// The manifests that lose files, and the small ones that are worth merging. A manifest is not rewritten only to
/// take in a few smaller ones, unless `thorough` is set and another writer made it.
Manifests select_manifests(const View& view, const IdSet& removed, bool thorough);

/// Each group becomes one manifest. Its members have equal content, spec and Avro layout.
std::vector<Manifests> group_manifests(const Manifests& selected);

}  // namespace firn::iceberg::compaction
