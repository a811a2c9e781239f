// Another site's changes, scanned settings and scanned versions, with valid hashes. Apply may reject them, but must
// never stop.
#include <any>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "apply/applier.h"
#include "changes/change_hash.h"
#include "changes/change_log.h"
#include "firn/base/assert.h"
#include "firn/metadata/replay.h"
#include "firn/metadata/wire.h"
#include "map_state.h"
#include "sites/bindings.h"
#include "typed/table.h"

namespace {

using namespace firn;
using namespace firn::metadata;

constexpr BucketId kBucket{1};

/// A replica at the start of its scan.
class Replica {
 public:
  Replica() {
    apply(CreateBucket{"bucket", ""});
    const Term term{.number = 1, .writer = {.id = Uuid{{1}}}};
    Binding binding{.bucket = kBucket, .name = "bucket", .terms = {term}, .sync = SyncState{}};
    Transaction changes(state_);
    Progress progress = Applier::open(state_)->progress();
    Sets sets = Sets::load(state_).value();
    Outcome outcome;
    Context context{changes, progress, sets, outcome, {1, progress.applied_index}};
    FIRN_ASSERT(restart_log(context, kBucket, {10, 0}, 0) && store_binding(context, binding));
    state_.commit(changes);
  }

  /// `choices` fills the members that must fit together. `encoded` may replace any of them.
  void step(std::string_view choices, std::string_view encoded) {
    const auto pick = [&](std::size_t at, unsigned count) { return static_cast<std::uint8_t>(choices[at]) % count; };
    const auto own = *std::any_cast<GetBinding::Response>(run_typed(state_, GetBinding{kBucket})->value);
    const SyncState sync = own.binding.sync.value_or(SyncState{});
    Change change{.kind = static_cast<Change::Kind>(pick(1, 6)),
                  .key = std::string(1, static_cast<char>('a' + pick(2, 3))),
                  .version = {pick(3, 4) == 0 ? 0 : own.head.sequence + 1 - pick(4, 8) / 2, pick(5, 2)},
                  .delete_marker = pick(6, 4) == 0,
                  .record = Object{}};
    if (!change.delete_marker) change.record = Object{.size_bytes = pick(7, 2), .etag = std::string(32, 'a')};
    change.record->version = change.version;
    change.record->delete_marker = change.delete_marker;
    change.record->noncurrent_since_ms = pick(8, 2);
    if (!wire::decode(encoded, change)) return;
    ReplicaBody body{.bytes = {.inline_bytes = "x"}, .hole = pick(9, 4) == 0};
    if (pick(9, 4) == 1) body.shared = SharedVersion{kBucket, "a"};

    const unsigned command = pick(0, 32);
    if (command == 0) return apply(encode_typed(FinishSync{kBucket, own.head, sync.scanned}));
    if (command == 1) return apply(encode_typed(SyncSettings{kBucket, own.head, "", {change}, ""}));
    if (command < 6) return apply(encode_typed(SyncSettings{kBucket, own.head}));
    if (command < 14) {
      return apply(encode_typed(SyncVersion{kBucket, own.head, sync.scanned, {change.key, *change.record}, body}));
    }
    change.command = change.position.sequence = own.head.sequence + 1;
    change.record_hash = hash_record(*change.record);
    change.position.hash = hash_change(own.head.hash, change);
    apply(encode_typed(ReplayChanges{kBucket, own.head, {change}, body}));
  }

 private:
  void apply(Operation operation) {
    auto applier = Applier::open(state_);
    Transaction changes(state_);
    const std::string entry = encode_command({.operation = std::move(operation)});
    FIRN_ASSERT(applier->apply(applier->progress().applied_index + 1, entry, changes));
    state_.commit(changes);
  }

  MapState state_;
};

}  // namespace

/// Each step has ten bytes of choices, one byte of length, and an encoded Change.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t kChoices = 10;
  static const Replica beginning;
  Replica replica = beginning;
  std::string_view input(reinterpret_cast<const char*>(data), size);
  while (input.size() > kChoices) {
    const std::string_view encoded = input.substr(kChoices + 1, static_cast<std::uint8_t>(input[kChoices]));
    replica.step(input.substr(0, kChoices), encoded);
    input.remove_prefix(kChoices + 1 + encoded.size());
  }
  return 0;
}
