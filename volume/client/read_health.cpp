#include "read_health.h"

#include <algorithm>

namespace firn::volume {

ReadHealth::Drive& ReadHealth::at(DriveIndex drive) {
  if (drive.value >= drives_.size()) drives_.resize(drive.value + 1U);
  return drives_[drive.value];
}

void ReadHealth::started() { hedges_ = std::min(hedges_ + kHedgeShare, kHedgesMax); }

void ReadHealth::finished(DriveIndex drive, Clock::duration took) {
  Drive& d = at(drive);
  d.recent[d.reads++ % kRecent] = took;
  auto sorted = d.recent;
  const std::size_t known = std::min(d.reads, kRecent);
  const auto middle = sorted.begin() + static_cast<std::ptrdiff_t>((known - 1) / 2);
  std::nth_element(sorted.begin(), middle, sorted.begin() + static_cast<std::ptrdiff_t>(known));
  d.typical = *middle;
  // Before a drive is called slow its peers are looked at: all of them may have become so.
  if (++finished_since_learned_ >= kLearnEvery || falls_behind(d)) learn_from_all();
}

bool ReadHealth::falls_behind(const Drive& drive) const {
  return drive.reads >= kReadsToJudge && drive.typical > slow_;
}

void ReadHealth::learn_from_all() {
  finished_since_learned_ = 0;
  std::vector<Micros> typical;
  for (const Drive& drive : drives_) {
    if (drive.reads > 0) typical.push_back(drive.typical);
  }
  if (typical.empty()) return;
  const auto middle = typical.begin() + static_cast<std::ptrdiff_t>(typical.size() / 2);
  std::ranges::nth_element(typical, middle);
  slow_ = std::max<Micros>(*middle * kSlowFactor, kSlowMin);
  const auto patience = std::chrono::duration_cast<Clock::duration>(*middle * kPatienceFactor);
  patience_ = std::max<Clock::duration>(patience, kPatienceMin);
}

void ReadHealth::overdue(DriveIndex drive) { ++at(drive).stuck; }

void ReadHealth::settled(DriveIndex drive) { --at(drive).stuck; }

bool ReadHealth::is_slow(const Drive& drive) const { return drive.stuck >= kStuckMax || falls_behind(drive); }

bool ReadHealth::avoid(DriveIndex drive) const {
  if (drive.value >= drives_.size() || !is_slow(drives_[drive.value])) return false;
  const auto slow = std::ranges::count_if(drives_, [this](const Drive& d) { return is_slow(d); });
  // If most drives are slow, the machine is overloaded, and reading k shards instead of one would make it worse.
  return slow == 1 || static_cast<std::size_t>(slow) * 2 < drives_.size();
}

bool ReadHealth::probe(DriveIndex drive) {
  Drive& d = at(drive);
  const auto now = Clock::now();
  if (d.stuck >= kStuckMax || now - d.probed < kProbeEvery) return false;
  d.probed = now;
  return true;
}

bool ReadHealth::take_hedge() {
  if (hedges_ < 1) return false;
  hedges_ -= 1;
  return true;
}

}  // namespace firn::volume
