#pragma once

#include <optional>

#include "firn/config/config.h"
#include "firn/gateway/server.h"
#include "firn/iceberg/scheduler.h"
#include "firn/node/node.h"
#include "firn/node/resources/open_files.h"
#include "firn/node/resources/resource_plan.h"

/// The options of the server's parts, from its settings and its resources.
namespace firn::server {

volume::DiskOptions disk_options(const config::Config& config, const ResourcePlan& resources);
gateway::Server::Options gateway_options(const config::Config& config, const OpenFiles& files);
std::optional<ClusterOptions> cluster_options(const config::Config& config, const OpenFiles& files,
                                              const ResourcePlan& resources);
iceberg::SchedulerOptions scheduler_options(const config::Config& config, const ResourcePlan& resources,
                                            const jobs::Brake& brake, tiers::Mover& mover);

}  // namespace firn::server
