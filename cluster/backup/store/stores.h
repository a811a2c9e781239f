#pragma once

#include "firn/backup/store.h"

namespace firn::backup {

std::unique_ptr<Store> open_directory(Runtime& runtime, const Location& location, std::function<bool()> stopping);
std::unique_ptr<Store> open_bucket(Runtime& runtime, const Location& location, std::function<bool()> stopping);

}  // namespace firn::backup
