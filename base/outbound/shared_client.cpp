#include "firn/outbound/shared_client.h"

#include <boost/asio/post.hpp>
#include <utility>

namespace firn::outbound {

SharedClient::SharedClient(Runtime& runtime, Target target)
    : runtime_(runtime), target_(std::move(target)), clients_(runtime.io_threads()) {}

Client& SharedClient::own() {
  std::unique_ptr<Client>& client = clients_.at(Runtime::current());
  if (!client) client = std::make_unique<Client>(runtime_.io(Runtime::current()).get_executor(), target_);
  return *client;
}

Task<Response> SharedClient::send(const Request& request) { return own().send(request); }

void SharedClient::stop() {
  for (std::size_t i = 0; i < clients_.size(); ++i) boost::asio::post(runtime_.io(i), [this] { own().close(); });
}

}  // namespace firn::outbound
