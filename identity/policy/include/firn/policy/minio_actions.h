#pragma once

#include <optional>
#include <string_view>

namespace firn::policy {

struct MinioCheck {
  std::string_view action;
  bool is_on_bucket = false;  ///< Also for a request that names an object.
};

/// The check that MinIO uses instead of an AWS action. Nothing if it is the same.
std::optional<MinioCheck> minio_check_for(std::string_view action);

}  // namespace firn::policy
