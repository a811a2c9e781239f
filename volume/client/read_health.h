#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <vector>

#include "firn/base/ids.h"

namespace firn::volume {

/// One io thread's statistics of drive read latency, and its budget for hedged reads.
///
/// Threads: one io thread's own.
class ReadHealth {
 public:
  using Clock = std::chrono::steady_clock;

  /// The latency after which a read is hedged: ten times the typical drive's. It uses the median over all drives, so a
  /// slow drive cannot raise its own limit.
  Clock::duration patience() const { return patience_; }

  void started();
  void finished(DriveIndex drive, Clock::duration took);
  /// Reports an overdue read of the drive. Call `settled` when it finally completes.
  void overdue(DriveIndex drive);
  void settled(DriveIndex drive);

  /// Whether reads should avoid the drive, because several are stuck on it or it is far slower than its peers. False if
  /// that applies to at least half of the drives.
  bool avoid(DriveIndex drive) const;
  /// Returns true occasionally for a slow drive, so that a probe read can detect its recovery. Do not wait for that
  /// read.
  bool probe(DriveIndex drive);

  /// Takes one extra read from the budget, which grows with the reads made.
  bool take_hedge();

 private:
  using Micros = std::chrono::duration<float, std::micro>;
  static constexpr std::size_t kRecent = 9;
  struct Drive {
    std::array<Micros, kRecent> recent{};  ///< Recent read latencies, unordered.
    std::size_t reads = 0;
    Micros typical{};  ///< Their lower median, which ignores a single slow read.
    unsigned stuck = 0;
    Clock::time_point probed{};
  };
  Drive& at(DriveIndex drive);
  bool falls_behind(const Drive& drive) const;
  bool is_slow(const Drive& drive) const;
  void learn_from_all();

  std::vector<Drive> drives_;
  Clock::duration patience_{kPatienceMin};
  Micros slow_{kSlowMin};  ///< The typical latency from which a drive is avoided.
  unsigned finished_since_learned_ = 0;
  double hedges_ = kHedgesMax;

  /// Below this a hedged read costs more than it saves. A busy but healthy drive responds within it.
  static constexpr std::chrono::milliseconds kPatienceMin{20};
  static constexpr float kPatienceFactor = 10;
  /// Going around a drive takes more reads than it spares, k for one where a range is wanted: not worth less than this.
  static constexpr std::chrono::milliseconds kSlowMin{2};
  static constexpr float kSlowFactor = 4;  ///< Peers differ by less, as busy as one of them may be.
  /// The number of reads that mark a drive as stuck. With more, it would be trusted again once those complete.
  static constexpr std::size_t kReadsToJudge = 2;
  static constexpr unsigned kLearnEvery = 64;
  static constexpr unsigned kStuckMax = 2;
  static constexpr std::chrono::seconds kProbeEvery{1};
  static constexpr double kHedgeShare = 0.05;  ///< Extra reads per read.
  static constexpr double kHedgesMax = 16;     ///< Saved up: enough to notice that one drive hangs.
};

}  // namespace firn::volume
