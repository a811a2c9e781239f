#include "attempt.h"

#include <utility>

#include "firn/metadata/entry_value.h"

namespace firn::jobs {
namespace {

constexpr std::uint32_t kFencingLevel = 2;

/// The value of a `job` entry. Fields are stored by position: append only.
struct JobEntry {
  std::uint64_t attempt = 0;
};

}  // namespace

Attempt no_attempt(const std::string& job, metadata::GroupId group) {
  return {.fence = {.scope = metadata::group_scope(group), .kind = "job", .key = job}};
}

Task<Attempt> raise_attempt(const Run& run, Attempt from) {
  metadata::Client& client = run.context().metadata;
  const metadata::GetFeatureLevel get_level;
  CO_TRY_LET(const std::uint32_t level, co_await client.read(get_level));
  if (level < kFencingLevel) co_return from;

  const metadata::GetEntry get{.scope = from.fence.scope, .kind = from.fence.kind, .key = from.fence.key};
  CO_TRY_LET(const auto stored, co_await client.read(get));
  JobEntry entry;
  if (stored) {
    CO_TRY_LET(entry, metadata::decode_value<JobEntry>(stored->value));
  }
  ++entry.attempt;
  if (run.stopping()) co_return error(Errc::cancelled, "stopping");  // Do not fence the next leader out.

  metadata::ChangeEntries change{.scope = get.scope};
  change.changes.push_back({.action = metadata::EntryChange::Action::put,
                            .kind = get.kind,
                            .key = get.key,
                            .value = metadata::encode_value(entry),
                            .expected = stored ? stored->revision : metadata::kAbsent});
  CO_TRY_LET(from.fence.revision, co_await metadata::change_entries(client, std::move(change)));
  from.number = entry.attempt;
  co_return from;
}

}  // namespace firn::jobs
