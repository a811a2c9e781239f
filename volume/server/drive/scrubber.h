#pragma once

#include <chrono>

#include "server/drive/reader.h"

namespace firn::volume {

/// Reads all records of a drive and reports damage, on request or spread over the scrub period.
///
/// Threads: any I/O thread for `scrub`, and the drive's home thread for the rest.
class Scrubber {
 public:
  Scrubber(DriveCore& core, RecordIndex& index, RecordReader& reader)
      : core_(core), index_(index), reader_(reader), timer_(core.home) {}

  Task<ScrubReport> scrub(std::uint64_t bytes_per_second);
  /// Runs the scheduled rounds until the drive stops or is fenced.
  Task<> keep_scrubbing();
  void cancel_timer() { timer_.cancel(); }

 private:
  Task<> scrub_record(const RecordInfo& record, ScrubReport& report);
  Task<> load_scrub_round();
  boost::asio::awaitable<void> save_scrub_round();
  Task<ScrubReport> scrub_step();
  boost::asio::awaitable<void> end_scrub_round();
  std::chrono::milliseconds until_scrub_step();

  DriveCore& core_;
  RecordIndex& index_;
  RecordReader& reader_;
  boost::asio::steady_timer timer_;
};

}  // namespace firn::volume
