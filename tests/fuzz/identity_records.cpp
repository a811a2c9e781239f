// Any records and revocations from another site: rejected, or applied without a crash.
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "editor.h"
#include "firn/identity/replication.h"
#include "firn/metadata/wire.h"
#include "revocations.h"
#include "snapshot.h"

namespace {

struct Input {
  std::vector<firn::identity::RecordValue> records;
  std::vector<firn::identity::MissedRevocation> revocations;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace firn::identity;
  Input input;
  if (!firn::metadata::wire::decode({reinterpret_cast<const char*>(data), size}, input)) return 0;
  Records records = Records::initial();
  for (const auto& [key, value] : input.records) (void)records.apply(key, value);
  Editor editor(records, {}, 1, "root");
  for (const MissedRevocation& missed : input.revocations) (void)replay_revocation(editor, missed);
  (void)record_revocations(editor);
  (void)missed_revocations(editor.records(), records);
  const StoredSnapshot snapshot({.records = editor.records()}, {firn::system_clock_source(), "root", "digest"});
  for (const AccessKey* const key : editor.records().list<AccessKey>("k/")) (void)snapshot.signer(key->id, 1);
  return 0;
}
