#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/metrics.h"

namespace firn::server::minio_metrics {

/// The pages of version 2, as bits.
enum V2Page : std::uint8_t { kCluster = 1, kNode = 2, kBucket = 4, kResource = 8 };

/// One measurement, and its place in both versions of MinIO's metrics.
struct Metric {
  unsigned v2_pages = 0;
  std::string_view v2_name;   ///< After "minio_".
  std::string_view v3_group;  ///< Its path, such as "/system/drive". Empty if version 3 does not have it.
  std::string_view v3_name;   ///< After the prefix that follows from the group.
  std::string_view help;
  bool is_counter = false;
};

/// The response to one scrape. It keeps the samples that belong on its path, and drops the others.
class Page {
 public:
  /// `path` follows /minio/v2/metrics. Absent if there is no such page.
  static std::optional<Page> version_2(std::string_view path, std::string server);
  /// `path` follows /minio/metrics/v3, and selects the groups below it. Absent if Firn has none.
  static std::optional<Page> version_3(std::string_view path, std::string server);

  bool is_version_2() const { return v2_page_ != 0; }
  void add(const Metric& metric, double value, MetricLabels labels = {});
  void add_count(const Metric& metric, std::uint64_t value, MetricLabels labels = {});
  /// In Prometheus's text format.
  std::string text() const;

 private:
  Page(unsigned v2_page, std::string_view v3_path, std::string server);
  /// Empty if the metric is not on this page.
  std::string name_of(const Metric& metric) const;

  unsigned v2_page_;
  std::string v3_path_;
  std::string server_;
  std::map<std::string, std::string> families_;  // The lines of each name.
};

}  // namespace firn::server::minio_metrics
