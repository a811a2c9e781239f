#include "command.h"

namespace firn::cli {

// SKELETON
namespace {
Result<boost::json::object> request(const Arguments&, const Environment&) { return Errc::not_implemented; }
}  // namespace
extern const Command kReplicationTargetAdd{
    .name = "replication-target add", .summary = "Not built.", .request = request};
extern const Command kReplicationTargetList{
    .name = "replication-target list", .summary = "Not built.", .request = request};
extern const Command kReplicationTargetResync{
    .name = "replication-target resync", .summary = "Not built.", .request = request};
extern const Command kReplicationTargetRemove{
    .name = "replication-target remove", .summary = "Not built.", .request = request};

}  // namespace firn::cli
