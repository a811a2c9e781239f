#include "view.h"

#include <algorithm>
#include <bit>

#include "firn/base/assert.h"

namespace firn::volume {

namespace {

bool well_formed(const StripeSet& set) { return erasure::valid(set.shape) && set.members.size() == set.shape.total(); }

}  // namespace

View::View(std::shared_ptr<const ClusterMap> map, std::vector<std::shared_ptr<DriveService>> services,
           std::set<DriveIndex> avoided)
    : map_(std::move(map)), services_(std::move(services)), avoided_(std::move(avoided)) {
  for (const auto& [id, set] : map_->sets) {
    if (!well_formed(set)) continue;
    const auto same_shape = [&set = set](const auto& entry) { return entry.first == set.shape; };
    if (std::ranges::none_of(codecs_, same_shape)) {
      codecs_.emplace_back(set.shape, std::make_shared<const erasure::Codec>(set.shape));
    }
  }
  if (!avoided_.empty()) find_without_avoided();
  if (!writable_.empty()) return;
  find_writable([this](const StripeSet& set) { return set.open && is_served(set); });
  // Cut off from a node that the others reach: closed sets that do without it are as safe.
  find_closed([this](const StripeSet& set) { return is_served(set); }, 1);
  if (writable_.empty()) find_writable([](const StripeSet& set) { return set.open; });
}

void View::find_without_avoided() {
  // As many as the leader forms. Fewer would put all writes on a few drives.
  constexpr std::size_t kSetsMin = 8;
  const auto accepts = [this](const StripeSet& set) {
    return is_served(set) && std::ranges::none_of(set.members, [&](DriveIndex drive) {
             if (avoided_.contains(drive)) return true;
             return !set.open && (!map_->is_in(drive) || map_->drives.at(drive).closing);
           });
  };
  find_writable([&](const StripeSet& set) { return set.open && accepts(set); });
  find_closed(accepts, kSetsMin);
}

/// Adds sets up to `enough` with the cluster's own coding. Another coding takes more space, and is the last resort.
template <class Accepts>
void View::find_closed(Accepts accepts, std::size_t enough) {
  for (const bool any_coding : {false, true}) {
    if (writable_.size() >= (any_coding ? 1 : enough)) return;
    const auto may_take = [&](const StripeSet& set) {
      return !set.open && !set.superseded && (any_coding || set.shape == map_->coding()) && accepts(set);
    };
    find_writable([&](const StripeSet& set) { return may_take(set) && bears_the_loss_of_a_zone(*map_, set); });
    if (writable_.empty()) find_writable(may_take);
  }
}

template <class Takes>
void View::find_writable(Takes takes) {
  for (const auto& [id, set] : map_->sets) {
    if (!well_formed(set) || !takes(set)) continue;
    const WriteQuorum quorum = write_quorum(*map_, set);
    if (!quorum.reachable()) continue;
    const bool whole = std::popcount(quorum.available) == set.shape.total();
    writable_.insert(whole ? writable_.begin() + static_cast<std::ptrdiff_t>(whole_sets_++) : writable_.end(), &set);
  }
}

bool View::is_served(const StripeSet& set) const {
  return std::ranges::all_of(set.members,
                             [this](DriveIndex drive) { return service(drive) != nullptr || !map_->is_in(drive); });
}

DriveService* View::service(DriveIndex drive) const {
  return drive.value < services_.size() ? services_[drive.value].get() : nullptr;
}

Sources View::sources(const StripeSet& set, std::uint8_t shard) const {
  Sources drives;
  if (service(set.members[shard])) drives.push_back(set.members[shard]);
  if (const auto from = set.moves_from(shard); from && service(*from)) {
    const bool first = !map_->is_in(set.members[shard]) && map_->is_in(*from);
    drives.insert(first ? drives.begin() : drives.end(), *from);
  }
  return drives;
}

const StripeSet* View::find_set(SetId id) const {
  const StripeSet* set = map_->find_set(id);
  return set && well_formed(*set) ? set : nullptr;
}

const erasure::Codec& View::codec(erasure::Shape shape) const {
  const auto found = std::ranges::find_if(codecs_, [shape](const auto& entry) { return entry.first == shape; });
  FIRN_ASSERT(found != codecs_.end());
  return *found->second;
}

}  // namespace firn::volume
