#include "firn/maintenance/maintenance.h"

#include "orphan_sweeper.h"
#include "reclaimer.h"

namespace firn::objects {
namespace {

class Collectors final : public Maintenance {
 public:
  Collectors(const MaintenanceContext& context, Options options)
      : reclaimer_(context, {.grace = options.reclaim_grace, .absence_patience = options.absence_patience},
                   [this](DriveIndex drive) { return sweeper_.sweep_again(drive); }),
        sweeper_(context) {}

  void start() override {
    reclaimer_.start();
    sweeper_.start();
  }
  boost::asio::awaitable<void> stop() override {
    co_await reclaimer_.stop();
    co_await sweeper_.stop();
  }
  Task<> sweep_again(DriveIndex drive) override {
    CO_TRY(co_await sweeper_.sweep_again(drive));
    sweeper_.poke();
    co_return Unit{};
  }
  void drive_returned(DriveIndex drive) override {
    reclaimer_.drive_returned(drive);
    sweeper_.look_again(drive);
    reclaimer_.poke();
    sweeper_.poke();
  }

 private:
  Reclaimer reclaimer_;
  OrphanSweeper sweeper_;
};

}  // namespace

std::unique_ptr<Maintenance> Maintenance::make(MaintenanceContext context, Options options) {
  return std::make_unique<Collectors>(context, options);
}

}  // namespace firn::objects
