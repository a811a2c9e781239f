#include <algorithm>
#include <array>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cmath>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/json_reader.h"
#include "load/peer_figures.h"
#include "route.h"

namespace firn::server {
namespace {

constexpr std::size_t kTopRowsMax = 100;
constexpr std::array<std::string_view, 4> kTopSources{"user", "access_key", "bucket", "operation"};
constexpr std::array<std::string_view, 5> kTopCounts{"requests", "received_bytes", "sent_bytes", "delayed", "rejected"};
using TopSource = std::array<std::string, kTopSources.size()>;
using TopRates = std::array<double, kTopCounts.size()>;

bool is_grouped_by(std::string_view by, std::string_view field) {
  return by.empty() || by == field || (by == "key" && (field == "user" || field == "access_key"));
}

void add_top_rates(std::map<TopSource, TopRates>& sums, const boost::json::object& node, std::string_view by) {
  const double seconds = static_cast<double>(std::max<std::uint64_t>(number_in(node, "duration_ms"), 1)) / 1000;
  for (const boost::json::value& row : rows_in(node, "rows")) {
    TopSource source;
    for (std::size_t i = 0; i < source.size(); ++i) {
      if (is_grouped_by(by, kTopSources[i])) source[i] = text_in(row, kTopSources[i]);
    }
    TopRates& rates = sums[source];
    for (std::size_t i = 0; i < rates.size(); ++i)
      rates[i] += static_cast<double>(number_in(row, kTopCounts[i])) / seconds;
  }
}

boost::json::object top_rates_json(const TopRates& rates) {
  boost::json::object row;
  for (std::size_t i = 0; i < rates.size(); ++i) {
    row[std::string(kTopCounts[i]) + "_per_second"] = std::round(rates[i] * 100) / 100;
  }
  return row;
}

}  // namespace

Task<boost::json::object> get_top(const RouteRequest& request, Cluster* cluster) {
  const std::string by = request.http.parameter("by");
  if (!by.empty() && by != "user" && by != "key" && by != "bucket" && by != "operation") {
    co_return client_error(Errc::invalid_argument, "by must be user, key, bucket or operation.");
  }
  const boost::json::object question{{"about", "top"}};
  PeerFigures peers = co_await ask_peers(cluster, question);
  const boost::json::object own = own_top();
  std::uint64_t duration_ms = number_in(own, "duration_ms");
  std::map<TopSource, TopRates> sums;
  add_top_rates(sums, own, by);
  for (const auto& [node, answer] : peers.answers) {
    add_top_rates(sums, answer, by);
    duration_ms = std::min(duration_ms, number_in(answer, "duration_ms"));
  }
  TopRates total{};
  for (const auto& [source, rates] : sums) std::ranges::transform(total, rates, total.begin(), std::plus<>());
  // A row ranks by its larger share, of the requests or of the bytes.
  const auto share = [&total](const std::pair<TopSource, TopRates>& row) {
    return std::max(row.second[0] / std::max(total[0], 1.0),
                    (row.second[1] + row.second[2]) / std::max(total[1] + total[2], 1.0));
  };
  std::vector<std::pair<TopSource, TopRates>> ranked(sums.begin(), sums.end());
  std::ranges::stable_sort(ranked, std::greater<>(), share);
  ranked.resize(std::min(ranked.size(), kTopRowsMax));
  boost::json::array rows;
  for (const auto& [source, rates] : ranked) {
    boost::json::object row = top_rates_json(rates);
    for (std::size_t i = 0; i < source.size(); ++i) {
      if (is_grouped_by(by, kTopSources[i])) row[kTopSources[i]] = source[i];
    }
    rows.push_back(std::move(row));
  }
  boost::json::object result;
  result["duration_ms"] = duration_ms;
  result["total"] = top_rates_json(total);
  result["rows"] = std::move(rows);
  result["silent_nodes"] = std::move(peers.silent_nodes);
  co_return result;
}

}  // namespace firn::server
