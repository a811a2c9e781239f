#pragma once

#include <map>
#include <optional>
#include <string>

#include "context.h"
#include "file_journal.h"
#include "firn/iceberg/share_board.h"
#include "run_control.h"

namespace firn::iceberg {

/// The board of the job that has claimed a built-in table. Offers are entries, which nodes claim as they do tables.
///
/// Threads: io thread 0. Durability: `finish` also ends the shares of earlier attempts.
class ShareOffers final : public ShareBoard {
 public:
  ShareOffers(SchedulerContext& context, RunControl& control, const TableKey& table, const metadata::EntryFence& fence)
      : context_(context), control_(control), fence_(fence), journal_(context, table, fence) {}

  Task<> offer(std::size_t index, std::string description) override;
  Task<bool> withdraw(std::size_t index) override;
  Task<std::optional<std::string>> await_receipt(std::size_t index,
                                                 std::chrono::steady_clock::time_point expected) override;
  Task<> finish(std::optional<std::set<std::string>> named_keys) override;

 private:
  /// Removes the entries of a share. Its node can then neither record a file nor deliver a result.
  Task<> cancel(const std::string& key);

  SchedulerContext& context_;
  RunControl& control_;
  const metadata::EntryFence fence_;
  FileJournal journal_;
  std::map<std::size_t, metadata::Revision> offers_;
};

}  // namespace firn::iceberg
