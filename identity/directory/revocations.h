#pragma once

#include <string_view>
#include <vector>

#include "editor.h"
#include "firn/identity/replication.h"

/// A directory that sites share also records each change that may have withdrawn a right. A site that has such a record
/// which the manager lacks, as after a forced promotion or a restore, has the manager repeat the change.
namespace firn::identity {

bool is_revocation(std::string_view key);

/// Adds the revocation records for the editor's changes.
Result<> record_revocations(Editor& editor);
void erase_revocations(Editor& editor);

/// The revocations in `own` that `theirs` never had, oldest first.
Result<std::vector<MissedRevocation>> missed_revocations(const Records& own, const Records& theirs);

/// Does nothing if the revocation is known. Leaves alone, with a warning, the settings that changed here meanwhile.
Result<> replay_revocation(Editor& editor, const MissedRevocation& missed);

}  // namespace firn::identity
