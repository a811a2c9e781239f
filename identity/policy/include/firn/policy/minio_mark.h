#pragma once

#include <optional>
#include <string>
#include <string_view>

/// Bucket policies as the clients of a bucket with MinIO's dialect send and expect them.
namespace firn::policy {

/// Whether the document has an empty list of statements, which MinIO accepts.
bool has_no_statements(std::string_view text);

/// A result of `from_minio` with its own id in place of the mark. Nothing if the document has no mark.
std::optional<std::string> without_minio_mark(std::string_view text);

}  // namespace firn::policy
