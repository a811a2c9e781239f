#include "firn/node/drives/drive_table.h"

#include <algorithm>

namespace firn::server {

Drives DriveTable::local() const {
  const std::lock_guard lock(mutex_);
  return local_;
}

std::shared_ptr<volume::Drive> DriveTable::find(DriveIndex drive) const {
  const std::lock_guard lock(mutex_);
  const auto found = local_.find(drive);
  return found == local_.end() ? nullptr : found->second;
}

std::shared_ptr<volume::DriveService> DriveTable::find_service(DriveIndex drive) const {
  const std::lock_guard lock(mutex_);
  if (const auto own = local_.find(drive); own != local_.end()) return own->second;
  const auto remote = remote_.find(drive);
  return remote == remote_.end() ? nullptr : remote->second.service;
}

std::vector<volume::RemoteDrive> DriveTable::remote_drives_of(NodeId node) const {
  const std::lock_guard lock(mutex_);
  std::vector<volume::RemoteDrive> drives;
  for (const auto& [index, drive] : remote_) {
    if (drive.node == node) drives.push_back(drive);
  }
  return drives;
}

void DriveTable::add(const Drives& drives) {
  const std::lock_guard lock(mutex_);
  for (const auto& [index, drive] : drives) local_.insert_or_assign(index, drive);
}

void DriveTable::remove(DriveIndex drive) {
  const std::lock_guard lock(mutex_);
  local_.erase(drive);
}

void DriveTable::add_remote(const volume::RemoteDrive& drive) {
  const DriveIndex index = drive.service->index();
  const std::lock_guard lock(mutex_);
  remote_.insert_or_assign(index, drive);
}

void DriveTable::set_capacity(DriveIndex drive, std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  capacities_[drive] = bytes;
}

void DriveTable::raise_capacity(DriveIndex drive, std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  const auto found = capacities_.find(drive);
  if (found != capacities_.end() && found->second != 0) found->second = std::max(found->second, bytes);
}

void DriveTable::set_replacing(DriveIndex drive, bool replacing) {
  const std::lock_guard lock(mutex_);
  if (replacing) {
    replacing_.insert(drive);
  } else {
    replacing_.erase(drive);
  }
}

void DriveTable::set_promoted(const Uuid& drive) {
  const std::lock_guard lock(mutex_);
  promoted_.push_back(drive);
}

void DriveTable::set_for_metadata(DriveIndex drive) {
  const std::lock_guard lock(mutex_);
  for_metadata_.insert(drive);
}

bool DriveTable::is_for_metadata(DriveIndex drive) const {
  const std::lock_guard lock(mutex_);
  return for_metadata_.contains(drive);
}

void DriveTable::set_conditions(std::map<DriveIndex, DriveCondition> conditions, std::set<DriveIndex> closed) {
  const std::lock_guard lock(mutex_);
  conditions_ = std::move(conditions);
  closed_ = std::move(closed);
}

DriveCondition DriveTable::condition(DriveIndex drive) const {
  const std::lock_guard lock(mutex_);
  return conditions_.contains(drive) ? conditions_.at(drive) : DriveCondition{};
}

std::set<DriveIndex> DriveTable::closed() const {
  const std::lock_guard lock(mutex_);
  return closed_;
}

void DriveTable::describe(Hello& heartbeat) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [index, drive] : local_) {
    const auto capacity = capacities_.find(index);
    const bool is_promoted = std::ranges::count(promoted_, drive->identity().drive) > 0;
    heartbeat.drives.push_back({.index = index,
                                .uuid = drive->identity().drive,
                                .well = !drive->fenced() && !replacing_.contains(index),
                                .capacity_bytes = capacity == capacities_.end() ? 0 : capacity->second,
                                .keeps_metadata = drive->identity().drives != 0 || is_promoted,
                                .condition = conditions_.contains(index) ? conditions_.at(index) : DriveCondition{},
                                .for_metadata = for_metadata_.contains(index)});
  }
}

}  // namespace firn::server
