#pragma once

#include "s3/request.h"

namespace firn::gateway {

Task<Reply> create_metadata_configuration(Request& request);
Task<Reply> get_metadata_configuration(Request& request);
Task<Reply> delete_metadata_configuration(Request& request);
Task<Reply> update_journal_configuration(Request& request);

/// Before an empty bucket is deleted with its change log: waits until its journal has all changes. Errc::slow_down if
/// that takes too long.
Task<> await_journal(const Request& request);

}  // namespace firn::gateway
