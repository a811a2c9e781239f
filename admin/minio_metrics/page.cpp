#include "minio_metrics/page.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

namespace firn::server::minio_metrics {
namespace {

constexpr auto kV2Paths = std::to_array<std::pair<std::string_view, V2Page>>(
    {{"/cluster", kCluster}, {"/node", kNode}, {"/bucket", kBucket}, {"/resource", kResource}});

constexpr auto kV3Groups = std::to_array<std::string_view>(
    {"/api/requests", "/cluster/erasure-set", "/cluster/health", "/cluster/usage/buckets", "/cluster/usage/objects",
     "/system/cpu", "/system/drive", "/system/memory", "/system/process"});

bool is_below(std::string_view group, std::string_view path) {
  return group.starts_with(path) && (group.size() == path.size() || group[path.size()] == '/');
}

void append_label(std::string& out, std::string_view name, std::string_view value) {
  out.append(name).append("=\"");
  for (const char c : value) {
    if (c == '\\' || c == '"' || c == '\n') out += '\\';
    out += c == '\n' ? 'n' : c;
  }
  out += '"';
}

}  // namespace

Page::Page(unsigned v2_page, std::string_view v3_path, std::string server)
    : v2_page_(v2_page), v3_path_(v3_path), server_(std::move(server)) {}

std::optional<Page> Page::version_2(std::string_view path, std::string server) {
  for (const auto& [known, page] : kV2Paths) {
    if (known == path) return Page(page, {}, std::move(server));
  }
  return std::nullopt;
}

std::optional<Page> Page::version_3(std::string_view path, std::string server) {
  if (path.ends_with('/')) path.remove_suffix(1);
  if (std::ranges::none_of(kV3Groups, [path](auto group) { return is_below(group, path); })) return std::nullopt;
  return Page(0, path, std::move(server));
}

std::string Page::name_of(const Metric& metric) const {
  if (is_version_2()) return (metric.v2_pages & v2_page_) == 0 ? "" : fmt::format("minio_{}", metric.v2_name);
  if (metric.v3_group.empty() || !is_below(metric.v3_group, v3_path_)) return {};
  std::string name = fmt::format("minio{}_{}", metric.v3_group, metric.v3_name);
  std::ranges::replace_if(name, [](char c) { return c == '/' || c == '-'; }, '_');
  return name;
}

void Page::add(const Metric& metric, double value, MetricLabels labels) {
  const std::string name = name_of(metric);
  if (name.empty()) return;
  std::string& out = families_[name];
  if (out.empty()) {
    out = fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, metric.help, metric.is_counter ? "counter" : "gauge");
  }
  if (is_version_2() || !is_below(metric.v3_group, "/cluster")) labels.emplace_back("server", server_);
  std::ranges::sort(labels);
  out += name;
  char separator = '{';
  for (const auto& [label, text] : labels) {
    out += std::exchange(separator, ',');
    append_label(out, label, text);
  }
  fmt::format_to(std::back_inserter(out), "{} {}\n", labels.empty() ? "" : "}", value);
}

void Page::add_count(const Metric& metric, std::uint64_t value, MetricLabels labels) {
  add(metric, static_cast<double>(value), std::move(labels));
}

std::string Page::text() const {
  std::string out;
  for (const auto& [name, lines] : families_) out += lines;
  return out;
}

}  // namespace firn::server::minio_metrics
