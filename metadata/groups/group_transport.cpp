#include "groups/group_transport.h"

#include <charconv>
#include <mutex>
#include <shared_mutex>
#include <utility>

#include "rows/bytes.h"
#include "server/cluster_message.h"

namespace firn::metadata {
namespace {

/// Replaces the version byte that starts a message of group 0.
constexpr char kGroupMessage = 2;
static_assert(kGroupMessage != kClusterMessageVersion);
/// Follows the group in a snapshot's name. No plain name contains it.
constexpr char kNameMark = '-';

std::string with_group(GroupId group, std::string_view message) {
  std::string all(1, kGroupMessage);
  append_little(all, group.value);
  return all.append(message);
}

}  // namespace

/// One group's view of the transport.
class GroupTransport::Lane final : public RaftTransport {
 public:
  Lane(GroupTransport& all, GroupId group) : all_(all), group_(group) {}

  void attach(RaftEndpoint& endpoint) override {
    {
      const std::unique_lock lock(mutex_);
      endpoint_ = &endpoint;
    }
    all_.transport_.attach(all_);
  }
  void detach() override {
    all_.transport_.detach();
    const std::unique_lock lock(mutex_);
    endpoint_ = nullptr;
  }
  void send(NodeId to, std::string message) override {
    all_.transport_.send(to, group_.value == 0 ? std::move(message) : with_group(group_, message));
  }
  Result<> fetch_snapshot(NodeId from, const std::string& name, SnapshotSink& sink) override {
    const std::string prefix = group_.value == 0 ? "" : std::to_string(group_.value) + kNameMark;
    return all_.transport_.fetch_snapshot(from, prefix + name, sink);
  }

  /// Nothing happens while the group is not attached.
  template <class Call>
  void with(Call call) {
    const std::shared_lock lock(mutex_);
    if (endpoint_ != nullptr) call(*endpoint_);
  }

 private:
  GroupTransport& all_;
  const GroupId group_;
  std::shared_mutex mutex_;
  RaftEndpoint* endpoint_ = nullptr;  ///< Guarded by mutex_. Detaching locks it exclusively.
};

GroupTransport::GroupTransport(RaftTransport& transport, std::uint16_t groups) : transport_(transport) {
  for (GroupId group; group.value < groups; ++group.value) lanes_.push_back(std::make_unique<Lane>(*this, group));
}

GroupTransport::~GroupTransport() = default;

RaftTransport& GroupTransport::of(GroupId group) { return *lanes_.at(group.value); }

GroupTransport::Lane* GroupTransport::find(GroupId group) const {
  return group.value < lanes_.size() ? lanes_[group.value].get() : nullptr;
}

void GroupTransport::receive(NodeId from, std::string message) {
  GroupId group;
  if (!message.empty() && message.front() == kGroupMessage) {
    ByteReader in(std::string_view(message).substr(1));
    group.value = in.little<std::uint16_t>();
    if (!in.ok()) return;
    message.erase(0, 1 + sizeof group.value);
  }
  if (Lane* const lane = find(group)) {
    lane->with([&](RaftEndpoint& endpoint) { endpoint.receive(from, std::move(message)); });
  }
}

void GroupTransport::unreachable(NodeId to) {
  for (const auto& lane : lanes_) {
    lane->with([to](RaftEndpoint& endpoint) { endpoint.unreachable(to); });
  }
}

Result<std::shared_ptr<SnapshotSource>> GroupTransport::open_snapshot(std::string_view name) {
  Result<std::shared_ptr<SnapshotSource>> opened = error(Errc::not_found, "no such metadata group");
  GroupId group;
  if (const auto mark = name.find(kNameMark); mark != std::string_view::npos) {
    const auto parsed = std::from_chars(name.data(), name.data() + mark, group.value);
    if (parsed.ec != std::errc{} || parsed.ptr != name.data() + mark) return opened;
    name.remove_prefix(mark + 1);
  }
  if (Lane* const lane = find(group)) {
    lane->with([&](RaftEndpoint& endpoint) { opened = endpoint.open_snapshot(name); });
  }
  return opened;
}

}  // namespace firn::metadata
