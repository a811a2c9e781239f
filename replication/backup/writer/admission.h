#pragma once

#include <string>
#include <vector>

#include "firn/bucket_backup/settings.h"
#include "firn/objects/store.h"

namespace firn::bucket_backup {

/// Validates the settings, and fills in the defaults.
Result<> normalize(Settings& settings);

/// Makes sure that the target can hold the backup of this bucket, and that nothing there would be lost. `is_resumed`
/// is set if Firn writes to this target already. Returns warnings.
Task<std::vector<std::string>> admit_target(objects::Store& store, const metadata::Bucket& bucket,
                                            const Settings& settings, bool is_resumed, bool replaces);

}  // namespace firn::bucket_backup
