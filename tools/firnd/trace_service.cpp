#include "trace_service.h"

#include <boost/asio/ip/host_name.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <future>
#include <string>
#include <utility>

#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "security_services.h"

namespace firn::server {

Result<std::optional<tracing::Exporter::Options>> trace_options(const config::Config& config,
                                                                const config::Tracing& settings) {
  std::optional<tracing::Exporter::Options> options;
  if (settings.url.empty()) return options;
  const auto url = outbound::parse_url(settings.url);
  if (!url) return client_error(Errc::invalid_argument, "--trace-url: " + url.error().message);
  if (settings.token.find_first_of("\r\n") != std::string::npos) {
    return client_error(Errc::invalid_argument, "FIRN_TRACE_TOKEN must be one line");
  }
  const std::string instance =
      config.cluster ? "node-" + std::to_string(config.cluster->own) : boost::asio::ip::host_name();
  options = {.url = *url, .authorization = settings.token, .resource = {instance, FIRN_VERSION}};
  TRY_LET(options->ca_pem, read_certificates(settings.ca_path, "--trace-ca"));
  return options;
}

TraceService::TraceService(Runtime& runtime, jobs::Runner& runner, tracing::Exporter::Options options, unsigned percent)
    : runtime_(runtime), exporter_(runtime, std::move(options)) {
  trace::install(&exporter_, percent);
  boost::asio::post(runtime_.io(0), [this, &runner] { runner.add(exporter_.job()); });
}

void TraceService::stop() {
  constexpr std::chrono::seconds kLastExportMax{2};
  trace::install(nullptr, 0);
  auto flushed = begin_on(runtime_.io(0), exporter_.flush());
  flushed.wait_for(kLastExportMax);
  boost::asio::post(runtime_.io(0), [this] { exporter_.close(); });
  flushed.wait();
}

}  // namespace firn::server
