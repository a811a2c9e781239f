#pragma once

#include "firn/admin/cluster_summary.h"
#include "firn/gateway/s3_traffic.h"
#include "minio_metrics/page.h"

// Each function adds one kind of measurement to a page. A value that is unknown is left out.
namespace firn::server::minio_metrics {

/// Health, capacity and usage of the cluster, and this node's drives.
void add_summary(Page& page, const ClusterSummary& summary);
void add_traffic(Page& page, const gateway::S3Traffic::Totals& traffic);
void add_vault_requests(Page& page);
/// These two read /proc, so they belong on the blocking pool.
void add_process(Page& page);
void add_machine(Page& page);

}  // namespace firn::server::minio_metrics
