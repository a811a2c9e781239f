#include "transport/grpc_log.h"

#include <grpcpp/version_info.h>

// From 1.65 on, gRPC logs through Abseil.
#if GRPC_CPP_VERSION_MAJOR * 100 + GRPC_CPP_VERSION_MINOR >= 165
#define FIRN_GRPC_LOGS_TO_ABSEIL
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#else
#include <grpc/support/log.h>
#endif

#include <mutex>
#include <string_view>

#include "firn/base/log.h"

namespace firn::metadata::transport {
namespace {

void log_grpc_error(std::string_view message, bool is_fatal) {
  is_fatal ? log::error("gRPC: {}", message) : log::debug("gRPC: {}", message);
}

#ifdef FIRN_GRPC_LOGS_TO_ABSEIL
class GrpcLogSink final : public absl::LogSink {
 public:
  void Send(const absl::LogEntry& entry) override {
    if (entry.log_severity() < absl::LogSeverity::kError) return;
    log_grpc_error(entry.text_message(), entry.log_severity() == absl::LogSeverity::kFatal);
  }
};

void install_grpc_logger() {
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
  absl::AddLogSink(new GrpcLogSink);  // Never destroyed: gRPC's threads may log during exit.
}
#else
void install_grpc_logger() {
  gpr_set_log_function([](gpr_log_func_args* entry) {
    if (entry->severity != GPR_LOG_SEVERITY_ERROR) return;
    log_grpc_error(entry->message, std::string_view(entry->message).starts_with("assertion failed"));
  });
}
#endif

}  // namespace

void capture_grpc_log() {
  static std::once_flag installed;
  std::call_once(installed, install_grpc_logger);
}

}  // namespace firn::metadata::transport
