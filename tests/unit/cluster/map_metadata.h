#pragma once

#include <mutex>
#include <utility>

#include "fake_metadata.h"

namespace firn::server {

/// It has a cluster map, which may be changed from any thread.
class MapMetadata : public test::FakeMetadata {
 public:
  explicit MapMetadata(metadata::MapRecord map) : map_(std::move(map)) {}
  metadata::MapRecord map() const {
    const std::lock_guard lock(mutex_);
    return map_;
  }
  void put_map(metadata::MapRecord map) {
    const std::lock_guard lock(mutex_);
    map_ = std::move(map);
  }
  Task<metadata::MapRecord> cluster_map() override { co_return map(); }
  Task<> put_cluster_map(metadata::MapRecord map) override {
    put_map(std::move(map));
    co_return Unit{};
  }

 private:
  mutable std::mutex mutex_;
  metadata::MapRecord map_;
};

}  // namespace firn::server
