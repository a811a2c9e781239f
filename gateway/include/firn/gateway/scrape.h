#pragma once

#include <string>
#include <string_view>

#include "firn/gateway/service.h"

// Functions for the services that Prometheus scrapes.
namespace firn::gateway {

/// A route with this action accepts the bearer token of `mc admin prometheus generate`, and no signature.
inline constexpr std::string_view kScrapeAction = "admin:Prometheus";

/// The route of a scrape. It needs kScrapeAction, unless the metrics are public or it has the metrics token.
/// An empty `metrics_token` matches nothing.
ServiceRoute scrape_route(const ServiceRequest& request, bool metrics_public, std::string_view metrics_token);

/// `text` is in Prometheus's text format.
ServiceResponse scrape_response(std::string text);

}  // namespace firn::gateway
