#pragma once

#include <any>
#include <vector>

#include "map_state.h"
#include "typed/table.h"

namespace firn::metadata {

/// The real apply and queries over an ordered map, for fakes that keep objects elsewhere.
class TypedState {
 public:
  void set(std::uint32_t feature_level, UnixMs now_ms);

  Result<TypedResponse> execute(const std::any& command);
  Result<TypedResponse> read(const std::any& query) const { return run_typed(state_, query); }
  Result<> create_bucket(const Bucket& bucket, std::vector<InitialEntry> entries);
  Result<> delete_bucket(const Bucket& bucket);

 private:
  Answer apply(Operation operation);

  MapState state_;
  UnixMs now_ms_ = 0;
};

}  // namespace firn::metadata
