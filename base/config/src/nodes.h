#pragma once

#include <string_view>

#include "firn/base/result.h"
#include "firn/config/config.h"
#include "values.h"

namespace firn::config {

/// Whether an element of `drives` is a URL, which names the directory's node.
bool names_a_node(std::string_view word);

/// Whether it is http://HOST[:PORT] or https://HOST[:PORT], without a path.
bool is_server_url(std::string_view url);

/// The distinct directories in the URLs of `drives`, whichever node they belong to. Empty if a URL is invalid.
std::vector<std::filesystem::path> directories_of_nodes(const Values& values);

/// Fills `config.cluster` if nodes are listed. The rest of `config` must already be set.
Result<> take_cluster(const Values& values, Config& config);

}  // namespace firn::config
