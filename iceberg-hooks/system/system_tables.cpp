#include "firn/iceberg/system_tables.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "audit_ledger.h"
#include "audit_table.h"
#include "firn/base/runtime.h"
#include "firn/iceberg/catalog.h"
#include "firn/jobs/runner.h"
#include "firn/objects/names.h"
#include "journals.h"

namespace firn::iceberg {
namespace {

/// Such a name is the same in an ARN and in a key.
bool is_plain_name(std::string_view name) {
  constexpr std::size_t kPlainNameBytesMax = 128;
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-'; };
  return !name.empty() && name.size() <= kPlainNameBytesMax && std::ranges::all_of(name, is_plain);
}

}  // namespace

Result<SystemTableName> SystemTableName::parse(std::string_view text) {
  const std::size_t slash = text.find('/'), dot = text.find('.', slash);
  SystemTableName name;
  if (dot != std::string_view::npos) {
    name = {std::string(text.substr(0, slash)), std::string(text.substr(slash + 1, dot - slash - 1)),
            std::string(text.substr(dot + 1))};
  }
  if (!objects::check_bucket_name(name.warehouse) || !is_plain_name(name.name_space) || !is_plain_name(name.table)) {
    return client_error(
        Errc::invalid_argument,
        "write WAREHOUSE/NAMESPACE.TABLE, with a bucket's name and two names of letters, digits, _ and -");
  }
  if (name.warehouse == gateway::kJournalWarehouse) {
    return client_error(Errc::invalid_argument, "the warehouse " + name.warehouse + " is for journals");
  }
  return name;
}

struct SystemTables::State {
  Runtime& runtime;
  const SystemTableOptions options;
  std::optional<system::AuditBuffer> buffer = {};
  std::optional<system::Context> context = {};
  std::optional<system::AuditTable> audit = {};
  std::optional<system::Journals> journals = {};
};

SystemTables::SystemTables(Runtime& runtime, SystemTableOptions options)
    : state_(new State{runtime, std::move(options)}) {
  if (state_->options.audit_table) state_->buffer.emplace(runtime.io_threads(), state_->options.node);
}

SystemTables::~SystemTables() = default;

gateway::AuditSink* SystemTables::audit_sink() { return state_->buffer ? &*state_->buffer : nullptr; }

void SystemTables::start(const Parts& parts) {
  State& state = *state_;
  const system::Context& context =
      state.context.emplace(system::Context{parts, state.runtime, state.options, parts.catalog.clock()});
  parts.runner.add(state.journals.emplace(context).job());
  if (!state.buffer || !state.options.audit_table) return;
  for (const jobs::Job& job : state.audit.emplace(context, *state.buffer, *state.options.audit_table).jobs()) {
    parts.runner.add(job);
  }
  state.buffer->wake_by(parts.runner);
}

boost::asio::awaitable<void> SystemTables::stop() {
  if (state_->audit) co_await state_->audit->close();
}

Task<> SystemTables::await_audit_records(NodeId node) {
  if (state_->context && state_->audit) co_return co_await system::await_audit_commit(*state_->context, node);
  co_return Unit{};
}

Task<std::vector<SystemTables::Trouble>> SystemTables::list_troubles() {
  std::vector<Trouble> troubles;
  if (state_->journals) {
    CO_TRY_LET(troubles, co_await state_->journals->list_troubles());
  }
  if (auto trouble = state_->audit ? state_->audit->trouble() : std::nullopt) troubles.push_back(*std::move(trouble));
  co_return troubles;
}

}  // namespace firn::iceberg
