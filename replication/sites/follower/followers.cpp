#include "firn/replication/followers.h"

#include <map>
#include <set>
#include <utility>

#include "firn/replication/peers.h"
#include "follower/bucket_follower.h"

namespace firn::replication {

struct Followers::State {
  /// The work on one metadata group, from its first `follow` to `stop`. Shared with that work.
  struct Group {
    std::shared_ptr<Gate> gate;
    std::map<BucketId, std::shared_ptr<follower::BucketFollower>> running;
    std::set<BucketId> without_pieces;  ///< Idle buckets that have no abandoned transfer.
  };

  static boost::asio::awaitable<void> run(std::shared_ptr<Group> group, BucketId replica) {
    const auto running = group->running.at(replica);
    // A bucket whose follower threw gets a new one with the next summary.
    std::exception_ptr thrown;
    try {
      co_await running->run();
    } catch (...) {
      thrown = std::current_exception();
    }
    running->stop();
    group->running.erase(replica);
    if (thrown) std::rethrow_exception(thrown);
    if (!running->may_have_pieces()) group->without_pieces.insert(replica);
  }

  explicit State(const Services& services) : resources(services) {}

  follower::Resources resources;
  std::map<metadata::GroupId, std::shared_ptr<Group>> groups;
};

Followers::Followers(const Services& services) : state_(std::make_unique<State>(services)) {}
Followers::~Followers() = default;

void Followers::follow(const metadata::BoundBucket& own, const Member& source, const metadata::BoundBucket& theirs) {
  if (theirs.binding.terms.empty()) return;
  const BucketId replica = own.binding.bucket;
  std::shared_ptr<State::Group>& group = state_->groups[metadata::group_of(replica)];
  if (!group) {
    group = std::make_shared<State::Group>();
    group->gate = std::make_shared<Gate>(state_->resources.services.runtime.io(0).get_executor());
  }
  if (group->gate->closed()) return;
  state_->resources.services.peers.note_leadership(metadata::group_of(replica));
  auto& running = group->running[replica];
  if (running) return running->update(own, source, theirs);
  const bool may_have_pieces = group->without_pieces.erase(replica) == 0;
  running = std::make_shared<follower::BucketFollower>(state_->resources, group->gate, replica, may_have_pieces);
  running->update(own, source, theirs);
  follower::spawn(state_->resources, group->gate, State::run(group, replica));
}

Task<> Followers::stop(metadata::GroupId id) {
  const auto found = state_->groups.find(id);
  if (found == state_->groups.end()) co_return Unit{};
  const std::shared_ptr<State::Group> group = found->second;
  for (const auto& [replica, running] : group->running) running->stop();
  co_await group->gate->close();
  std::erase_if(state_->groups, [&group](const auto& each) { return each.second == group; });
  co_return Unit{};
}

}  // namespace firn::replication
