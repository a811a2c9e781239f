#include "transport/peer_service.h"

#include <boost/asio/co_spawn.hpp>
#include <chrono>
#include <exception>
#include <utility>

#include "firn/base/log.h"
#include "transport/channel.h"
#include "transport/outgoing_snapshot.h"

namespace firn::metadata::transport {
namespace {

/// A reactor for a rejected call.
template <class Reactor>
class Refused final : public Reactor {
 public:
  explicit Refused(const Error& why) { this->Finish(to_status(why)); }
  void OnDone() override { delete this; }
};

/// Raft's messages of one peer, as long as it sends some.
class IncomingMessages final : public grpc::ServerReadReactor<proto::MessageBatch> {
 public:
  IncomingMessages(Core& core, NodeId from) : core_(core), from_(from) {
    StartSendInitialMetadata();
    StartRead(&batch_);
  }

  void OnReadDone(bool ok) override {
    if (!ok) return Finish(grpc::Status::OK);
    if (core_.accepts && !core_.accepts(from_)) batch_.Clear();
    for (std::string& message : *batch_.mutable_message()) {
      core_.endpoint.with([&](RaftEndpoint& endpoint) { endpoint.receive(from_, std::move(message)); });
    }
    batch_.Clear();
    StartRead(&batch_);
  }
  void OnDone() override { delete this; }

 private:
  Core& core_;
  const NodeId from_;
  proto::MessageBatch batch_;
};

struct HelloCall {
  CallHeader header;
  std::string_view key;
  std::string request;
  proto::HelloAnswer* answer;
  grpc::ServerUnaryReactor* reactor;
};

boost::asio::awaitable<void> answer_hello(Core& core, HelloCall call) {
  Result<std::string> answered = Errc::internal;
  try {
    answered = co_await core.hello(NodeId{call.header.from}, std::move(call.request));
  } catch (const std::exception& failure) {
    log::error("exception handling a heartbeat from node {}: {}", call.header.from, failure.what());
  }
  if (!answered) {
    call.reactor->Finish(to_status(answered.error()));
    co_return;
  }
  call.answer->set_proof(answer_proof(call.key, call.header, *answered));
  call.answer->set_message(std::move(*answered));
  call.reactor->Finish(grpc::Status::OK);
}

}  // namespace

Result<AdmittedCall> PeerService::admit(grpc::CallbackServerContext& context, const CallSubject& subject) {
  const auto& entries = context.client_metadata();
  const auto entry = entries.find(kCallEntry);
  if (entry == entries.end()) return error(Errc::access_denied, "unauthenticated request");
  const auto header = parse_call({entry->second.data(), entry->second.size()});
  if (!header) return error(Errc::access_denied, "malformed authentication header");
  const auto second = entries.find(kSecondMacEntry);
  const auto second_mac =
      second == entries.end() ? std::string_view() : std::string_view(second->second.data(), second->second.size());
  const auto sound = core_.judge.check(*header, subject, second_mac);
  if (sound) {
    listener_.proven(context.peer());
    return AdmittedCall{*header, *sound};
  }
  if (sound.code() == Errc::request_expired) {
    const Nonce& nonce = core_.judge.nonce();
    context.AddTrailingMetadata(kNonceEntry, {reinterpret_cast<const char*>(nonce.data()), nonce.size()});
  } else if (refusals_.is_due(NodeId{header->from}, sound.error().detail, std::chrono::steady_clock::now())) {
    log::warn("rejected a request from node {}: {}", header->from, sound.error().detail);
  }
  return sound.error();
}

Result<AdmittedCall> PeerService::admit_member(grpc::CallbackServerContext& context, const CallSubject& subject) {
  auto admitted = admit(context, subject);
  if (!admitted) return admitted;
  const Uuid cluster = core_.cluster();
  const std::string own = "node " + std::to_string(core_.own.value);
  if (cluster == Uuid{}) return error(Errc::invalid_argument, own + " has not joined a cluster yet");
  if (admitted->header.cluster != cluster.bytes) {
    return error(Errc::invalid_argument, own + " belongs to cluster " + to_string(cluster) + ", not to " +
                                             to_string(Uuid{admitted->header.cluster}));
  }
  context.AddInitialMetadata(kProofEntry, answer_proof(admitted->key, admitted->header, {}));
  return admitted;
}

grpc::ServerUnaryReactor* PeerService::Hello(grpc::CallbackServerContext* context, const proto::HelloRequest* request,
                                             proto::HelloAnswer* answer) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  const auto admitted = admit(*context, {.method = "Hello", .content = request->message()});
  if (!admitted) {
    reactor->Finish(to_status(admitted.error()));
    return reactor;
  }
  HelloCall call{.header = admitted->header,
                 .key = admitted->key,
                 .request = request->message(),
                 .answer = answer,
                 .reactor = reactor};
  boost::asio::co_spawn(core_.runtime.io(0), answer_hello(core_, std::move(call)), [](const std::exception_ptr&) {});
  return reactor;
}

grpc::ServerReadReactor<proto::MessageBatch>* PeerService::Messages(grpc::CallbackServerContext* context,
                                                                    proto::MessagesEnd* /*end*/) {
  const auto admitted = admit_member(*context, {.method = "Messages", .content = {}});
  if (!admitted) return new Refused<grpc::ServerReadReactor<proto::MessageBatch>>(admitted.error());
  return new IncomingMessages(core_, NodeId{admitted->header.from});
}

grpc::ServerWriteReactor<proto::SnapshotPart>* PeerService::Snapshot(grpc::CallbackServerContext* context,
                                                                     const proto::SnapshotRequest* request) {
  const auto admitted = admit_member(*context, {.method = "Snapshot", .content = request->name()});
  if (!admitted) return new Refused<grpc::ServerWriteReactor<proto::SnapshotPart>>(admitted.error());
  return new OutgoingSnapshot(*this, request->name());
}

void PeerService::add(OutgoingSnapshot& snapshot) {
  const std::lock_guard lock(mutex_);
  snapshots_.insert(&snapshot);
}

void PeerService::remove(OutgoingSnapshot& snapshot) {
  const std::lock_guard lock(mutex_);
  snapshots_.erase(&snapshot);
}

void PeerService::end_snapshots() {
  const std::lock_guard lock(mutex_);
  for (OutgoingSnapshot* snapshot : snapshots_) snapshot->drop_source();
}

}  // namespace firn::metadata::transport
