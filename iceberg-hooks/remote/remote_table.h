#pragma once

#include <functional>
#include <memory>
#include <string>

#include "firn/base/result.h"
#include "firn/iceberg/remote_catalogs.h"
#include "session.h"

namespace firn::iceberg::remote {

/// Returns the calling thread's session. It is shared because new settings replace it while calls are under way.
using SessionSource = std::function<Task<std::shared_ptr<Session>>()>;

/// As RemoteCatalogs::poll.
Task<std::string> poll_table(Session& session, const metadata::TableName& table);

/// As RemoteCatalogs::open.
Task<RemoteTable> open_table(Runtime& runtime, objects::Store& store, SessionSource sessions, std::string catalog,
                             metadata::TableName table);

}  // namespace firn::iceberg::remote
