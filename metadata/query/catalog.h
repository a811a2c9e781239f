#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "rows/scoped.h"

/// Reads of the catalog that queries and apply share. None checks that the bucket exists.
namespace firn::metadata::query {

bool is_valid_name(std::string_view name);
bool is_valid_namespace(const NamespaceName& levels);
/// For messages: the levels and the name, joined by dots.
std::string display_name(const NamespaceName& levels, std::string_view name = {});
/// Errc::no_such_table or no_such_view.
Error no_such(TableKind kind, const TableName& name = {});

/// Errc::no_such_namespace.
Result<Namespace> find_namespace(const Reader& state, BucketId bucket, const NamespaceName& levels);
/// In any state.
Result<std::optional<Table>> load_table(const Reader& state, BucketId bucket, const TableId& id);
/// The live table or view of that name and kind.
Result<std::optional<Table>> load_named(const Reader& state, BucketId bucket, TableKind kind, const TableName& name);

}  // namespace firn::metadata::query
