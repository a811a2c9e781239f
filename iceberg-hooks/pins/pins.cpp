#include "firn/iceberg/pins.h"

#include "commit_pins.h"
#include "firn/objects/pin_releaser.h"
#include "pending_tables.h"
#include "release_queue.h"

namespace firn::iceberg {

struct Pins::State final : objects::PinReleaser {
  State(Runtime& runtime, objects::Store& store)
      : context{runtime, store}, queue(context), schedules(store.metadata().groups()) {}

  Task<bool> await_release(Wait wait) override {
    const metadata::GetPins query{wait.bucket, wait.keys};
    CO_TRY_LET(const auto pins, co_await context.metadata().read(query));
    std::set<metadata::TableId> owners;
    for (const auto& ids : pins) owners.insert(ids.begin(), ids.end());
    bool conclusive = true;
    for (const metadata::TableId& id : owners) {
      const metadata::GetTableById by_id{wait.bucket, id};
      const auto table = co_await context.metadata().read(by_id);
      if (!table && table.code() != Errc::no_such_table) co_return table.error();
      if (!table || table->state == metadata::TableState::dropped || table->guard_off || !table->is_pending()) continue;
      const auto began = co_await queue.await(wait.bucket, id, ReleaseQueue::Priority::write, wait.deadline);
      // A damaged table releases nothing, so its pins stand. The background job logs the damage.
      if (!began && !is_damage(began.error())) co_return began.error();
      if (began && *began < wait.since) conclusive = false;
    }
    co_return conclusive;
  }

  PinContext context;
  ReleaseQueue queue;
  std::vector<PendingSchedule> schedules;  // By metadata group.
};

Pins::Pins(Runtime& runtime, objects::Store& store) : state_(std::make_unique<State>(runtime, store)) {
  store.set_pin_releaser(state_.get());
}

Pins::~Pins() { state_->context.store.set_pin_releaser(nullptr); }

void Pins::set_metadata_cache(MetadataCache cache) { state_->context.cached_metadata = std::move(cache); }

Task<> Pins::prepare(const metadata::Bucket& warehouse, const Commit& commit, metadata::TableChange& change) {
  const WarehouseFiles files(state_->context, warehouse, commit.token);
  co_return co_await prepare_commit(files, commit, change);
}

Task<> Pins::check_registration(const metadata::Bucket& warehouse, const TableMetadata& table) {
  return check_registered(WarehouseFiles(state_->context, warehouse), table);
}

Task<> Pins::pin_registered(BucketId warehouse, metadata::TableId id) {
  constexpr std::chrono::seconds kWaitMax{5};
  const auto deadline = std::chrono::steady_clock::now() + kWaitMax;
  CO_TRY(co_await state_->queue.await(warehouse, id, ReleaseQueue::Priority::registration, deadline));
  co_return Unit{};
}

jobs::Job Pins::job() {
  const auto step = [state = state_.get()](jobs::Run& run) {
    return release_due_tables(state->context, state->queue, state->schedules.at(run.group().value), run);
  };
  // An idle step is one small read.
  return {.name = "table-pins",
          .scope = jobs::Scope::group_leader,
          .interval = std::chrono::seconds(3),
          .step = step,
          .retry_max = std::chrono::seconds(30),
          .fenced = false};
}

Task<> Pins::stop() {
  state_->context.stopping = true;
  return state_->queue.stop();
}

}  // namespace firn::iceberg
