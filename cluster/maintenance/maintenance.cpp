#include "firn/maintenance/maintenance.h"

#include "firn/jobs/runner.h"
#include "orphan_sweeper.h"
#include "reclaimer.h"

namespace firn::objects {
namespace {

class Collectors final : public Maintenance {
 public:
  Collectors(const MaintenanceContext& context, Options options, jobs::Runner& runner)
      : runner_(runner),
        reclaimer_(context, {.grace = options.reclaim_grace, .absence_patience = options.absence_patience},
                   [this](DriveIndex drive) { return sweeper_.sweep_again(drive); }),
        sweeper_(context) {}

  jobs::Job reclaim_job() override { return reclaimer_.job(); }
  jobs::Job sweep_job() override { return sweeper_.job(); }
  Task<> sweep_again(DriveIndex drive) override {
    CO_TRY(co_await sweeper_.sweep_again(drive));
    runner_.wake(OrphanSweeper::kJobName);
    co_return Unit{};
  }
  void drive_returned(DriveIndex drive) override {
    reclaimer_.drive_returned(drive);
    sweeper_.look_again(drive);
    runner_.wake(Reclaimer::kJobName);
    runner_.wake(OrphanSweeper::kJobName);
  }

 private:
  jobs::Runner& runner_;
  Reclaimer reclaimer_;
  OrphanSweeper sweeper_;
};

}  // namespace

std::unique_ptr<Maintenance> Maintenance::make(MaintenanceContext context, Options options, jobs::Runner& runner) {
  return std::make_unique<Collectors>(context, options, runner);
}

}  // namespace firn::objects
