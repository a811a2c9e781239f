#include "invariants.h"

#include <cstdint>

#include "firn/base/invariant.h"
#include "firn/base/try.h"

namespace firn::iceberg::compaction {
namespace {

Result<> check_replacement(const View& view, const Output& output) {
  std::int64_t dropped_rows = sum_of(output.inputs, &LiveFile::records);
  for (const Piece& piece : output.pieces) dropped_rows -= piece.file ? piece.file->record_count : 0;
  const bool applies_deletes = !output.applied_positions.empty() || !output.applied_equality.empty();
  TRY(FIRN_INVARIANT(dropped_rows == 0 || (dropped_rows > 0 && applies_deletes)));
  // This includes the deletes that writers have committed during the job.
  return FIRN_INVARIANT(output.accounted == ids_of(view.position_deletes_for(output.inputs)));
}

}  // namespace

Result<> check_rows_kept(const View& view, std::span<const Output> outputs, const IdSet& removed, ChangeKind kind) {
  IdSet inputs;
  for (const Output& output : outputs) {
    const bool replaces = output.method != Method::conversion;
    for (const LiveFile* input : output.inputs) {
      const bool is_first_use = inputs.insert(input->id).second;
      TRY(FIRN_INVARIANT(is_first_use && view.has(*input)));
      TRY(FIRN_INVARIANT(input->partition == output.inputs.front()->partition));
      TRY(FIRN_INVARIANT(removed.contains(input->id) == replaces));
    }
    if (replaces && kind == ChangeKind::compaction) TRY(check_replacement(view, output));
  }
  for (const Id& id : removed) {
    if (inputs.contains(id) || view.is_listed_twice(id)) continue;
    const LiveFile* const file = view.find(id);
    TRY(FIRN_INVARIANT(file != nullptr && file->kind != FileKind::data));
    if (!file->deletes_positions() || file->scope == LiveFile::Scope::unknown) continue;
    for (const Id& target : file->targets) TRY(FIRN_INVARIANT(inputs.contains(target) || !view.find(target)));
  }
  return Unit{};
}

}  // namespace firn::iceberg::compaction
