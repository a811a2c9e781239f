#include "nodes.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/config/ellipses.h"

namespace firn::config {
namespace {

/// S3's, as MinIO has it where a URL names none.
constexpr std::uint16_t kDefaultPort = 9000;
constexpr std::uint64_t kPortMax = 65'535;

/// A URL taken apart.
struct Endpoint {
  std::string host;
  std::uint16_t port = kDefaultPort;
  std::string path;
};

std::optional<std::uint16_t> parse_port(std::string_view text) {
  const auto port = parse_number<std::uint16_t>(text);
  return port == 0 ? std::nullopt : port;
}

Result<Endpoint> parse_url(std::string_view url, std::uint16_t default_port) {
  const auto refuse = [&](std::string_view why) {
    return client_error(Errc::invalid_argument, "\"" + std::string(url) + "\" " + std::string(why));
  };
  std::string_view rest = url;
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (rest.starts_with(scheme)) rest.remove_prefix(scheme.size());
  }
  if (rest.size() == url.size()) return refuse("is not http://HOST:PORT");
  Endpoint endpoint{.port = default_port};
  const auto slash = std::min(rest.find('/'), rest.size());
  endpoint.path = rest.substr(slash);
  rest = rest.substr(0, slash);
  const bool bracketed = rest.starts_with('[');
  const auto colon = bracketed ? rest.find("]:") : rest.rfind(':');
  if (colon != std::string_view::npos) {
    const auto port = parse_port(rest.substr(colon + (bracketed ? 2 : 1)));
    if (!port) return refuse("has no port between 1 and 65535");
    endpoint.port = *port;
    rest = rest.substr(0, colon);
  }
  if (bracketed) {
    rest.remove_prefix(1);
    if (rest.ends_with(']')) rest.remove_suffix(1);
  }
  const bool plain = std::none_of(rest.begin(), rest.end(), [](unsigned char c) { return c <= ' ' || c == '@'; });
  if (rest.empty() || !plain) return refuse("has no host name");
  endpoint.host = rest;
  return endpoint;
}

Result<std::vector<Endpoint>> expand(const std::vector<std::string>& words, std::uint16_t default_port) {
  std::vector<Endpoint> endpoints;
  for (const auto& word : words) {
    if (!names_a_node(word)) return client_error(Errc::invalid_argument, "\"" + word + "\" is not http://HOST:PORT");
    const auto urls = expand_ellipses(word);
    if (!urls) return urls.error();
    for (const auto& url : *urls) {
      auto endpoint = parse_url(url, default_port);
      if (!endpoint) return std::move(endpoint).error();
      endpoints.push_back(*std::move(endpoint));
    }
  }
  return endpoints;
}

Config::Node* find(std::vector<Config::Node>& nodes, const Endpoint& endpoint) {
  const auto found = std::find_if(nodes.begin(), nodes.end(), [&](const Config::Node& node) {
    return node.host == endpoint.host && node.port == endpoint.port;
  });
  return found == nodes.end() ? nullptr : &*found;
}

/// --nodes: each URL is a node.
Result<std::vector<Config::Node>> nodes_of_list(const Values& values) {
  const auto endpoints = expand(words_of(values, Key::nodes), kDefaultPort);
  if (!endpoints) return bad_value(values, Key::nodes, endpoints.error().message);
  std::vector<Config::Node> nodes;
  for (const auto& endpoint : *endpoints) {
    if (!endpoint.path.empty() && endpoint.path != "/") {
      return bad_value(values, Key::nodes, "\"" + endpoint.path + "\": set directories with drives, not with nodes");
    }
    if (find(nodes, endpoint) != nullptr) {
      return bad_value(values, Key::nodes, endpoint.host + ":" + std::to_string(endpoint.port) + " is listed twice");
    }
    nodes.push_back({endpoint.host, endpoint.port, {}});
  }
  return nodes;
}

/// Drives as URLs, MinIO's way: the nodes in the order in which they are first named, each with its directories.
Result<std::vector<Config::Node>> nodes_of_drives(const Values& values, std::uint16_t default_port) {
  const auto endpoints = expand(words_of(values, Key::drives), default_port);
  if (!endpoints) return bad_value(values, Key::drives, endpoints.error().message);
  std::vector<Config::Node> nodes;
  for (const auto& endpoint : *endpoints) {
    auto* node = find(nodes, endpoint);
    if (node == nullptr) node = &nodes.emplace_back(Config::Node{endpoint.host, endpoint.port, {}});
    const auto path = absolute_directory("/" + endpoint.path.substr(endpoint.path.empty() ? 0 : 1));
    if (path == "/" || endpoint.path.find('\0') != std::string::npos) {
      return bad_value(values, Key::drives, "a URL without a directory");
    }
    if (std::find(node->drives.begin(), node->drives.end(), path) != node->drives.end()) {
      return bad_value(values, Key::drives, path.string() + " is listed twice for " + endpoint.host);
    }
    node->drives.push_back(path);
  }
  return nodes;
}

std::string key_of_root(const std::string& user, const std::string& password) {
  return to_hex(hmac_sha256(password, "firn cluster key 1\n" + user));
}

/// A key that was derived is named by its credential, as root:USER/PASSWORD. A user's name has no slash.
void derive_previous_key(std::string& key) {
  constexpr std::string_view kPrefix = "root:";
  const auto slash = key.find('/');
  if (!key.starts_with(kPrefix) || slash == std::string::npos) return;
  key = key_of_root(key.substr(kPrefix.size(), slash - kPrefix.size()), key.substr(slash + 1));
}

Result<> take_key(const Values& values, Config& config) {
  derive_previous_key(config.kms.previous_cluster_key);
  config.cluster->key = text_of(values, Key::cluster_key);
  const std::string variable(setting(Key::cluster_key).variable);
  // MinIO's nodes authenticate each other with the root credential.
  if (config.cluster->key.empty() && config.root && config.drives.empty() && has_minio_syntax(values, Key::drives)) {
    config.cluster->key = key_of_root(config.root->user, config.root->password);
    config.warnings.push_back(variable + " is not set, so the cluster key is derived from the root credential: " +
                              "changing that credential requires restarting all nodes together, with " +
                              "FIRN_PREVIOUS_CLUSTER_KEY=root:USER/PASSWORD set to the old one");
  }
  if (config.cluster->key.empty()) {
    return client_error(Errc::invalid_argument, "a cluster needs " + variable + ": the same secret on every node");
  }
  if (config.cluster->key.size() < kClusterKeyBytesMin) {
    return bad_value(values, Key::cluster_key, "needs at least " + std::to_string(kClusterKeyBytesMin) + " characters");
  }
  std::string& accepted = config.cluster->accepted_key = text_of(values, Key::accepted_cluster_key);
  derive_previous_key(accepted);
  if (!accepted.empty() && accepted.size() < kClusterKeyBytesMin) {
    return bad_value(values, Key::accepted_cluster_key,
                     "needs at least " + std::to_string(kClusterKeyBytesMin) + " characters");
  }
  if (accepted == config.cluster->key) accepted.clear();
  if (config.root) return {};
  return client_error(Errc::invalid_argument, "a cluster needs " + std::string(setting(Key::root_user).variable) +
                                                  " and " + std::string(setting(Key::root_password).variable) +
                                                  ": the same on every node");
}

Result<> take_offset(const Values& values, Key key, std::uint16_t& offset) {
  const auto number = number_of(values, key);
  if (!number) return number.error();
  if (*number == 0 || *number > kPortMax) return bad_value(values, key, "must be between 1 and 65535");
  offset = static_cast<std::uint16_t>(*number);
  return {};
}

/// Buckets are divided among groups where nodes share the work: one machine by itself has one.
Result<> take_groups(const Values& values, Config& config) {
  const auto groups = number_of(values, Key::metadata_groups);
  if (!groups) return groups.error();
  if (*groups < 1 || *groups > kMetadataGroupsMax) {
    return bad_value(values, Key::metadata_groups, "must be between 1 and " + std::to_string(kMetadataGroupsMax));
  }
  if (config.cluster) {
    config.cluster->metadata_groups = static_cast<std::uint16_t>(*groups);
  } else if (*groups != 1) {
    return bad_value(values, Key::metadata_groups, "requires nodes: a standalone server has one group");
  }
  return {};
}

/// Every port of every node is one, and none is taken twice on a host.
Result<> take_ports(const Values& values, Config::Cluster& cluster) {
  if (auto taken = take_offset(values, Key::metadata_port_offset, cluster.metadata_port_offset); !taken) return taken;
  if (auto taken = take_offset(values, Key::shard_port_offset, cluster.shard_port_offset); !taken) return taken;
  std::set<std::pair<std::string, std::uint64_t>> ports;
  for (const auto& node : cluster.nodes) {
    const std::uint64_t port = node.port;
    for (const auto each : {port, port + cluster.metadata_port_offset, port + cluster.shard_port_offset}) {
      if (each > kPortMax) {
        return client_error(Errc::invalid_argument, node.host + ":" + std::to_string(node.port) +
                                                        ": its port plus a port offset exceeds 65535");
      }
      if (ports.emplace(node.host, each).second) continue;
      return client_error(Errc::invalid_argument, node.host + ": port " + std::to_string(each) +
                                                      " is needed twice; choose other ports or port offsets");
    }
  }
  return {};
}

/// HTTPS for clients implies TLS between nodes, because peer traffic carries client data.
Result<> take_peer_tls(const Values& values, Config& config) {
  PeerTls tls{.certificate_path = text_of(values, Key::peer_tls_cert),
              .key_path = text_of(values, Key::peer_tls_key),
              .authority_path = text_of(values, Key::peer_tls_ca)};
  if (tls.certificate_path.empty() != tls.key_path.empty()) {
    return client_error(Errc::invalid_argument, "peer-tls-cert and peer-tls-key are needed together");
  }
  const bool own = !tls.certificate_path.empty();
  if (tls.authority_path.empty()) {
    if (own)
      return client_error(Errc::invalid_argument,
                          "peer-tls-cert needs peer-tls-ca, the CA that signs the nodes' certificates");
    if (config.tls_certificate_path.empty()) return {};
    return client_error(
        Errc::invalid_argument,
        "tls-cert in a cluster needs peer-tls-ca: with HTTPS, the nodes also use TLS between each other");
  }
  if (!own) {
    tls.certificate_path = config.tls_certificate_path;
    tls.key_path = config.tls_key_path;
  }
  if (tls.certificate_path.empty()) {
    return bad_value(values, Key::peer_tls_ca,
                     "needs a certificate: set peer-tls-cert and peer-tls-key, or tls-cert and tls-key");
  }
  config.cluster->tls = std::move(tls);
  return {};
}

Result<> take_node_id(const Values& values, Config::Cluster& cluster) {
  if (text_of(values, Key::node_id).empty()) return {};
  const auto id = number_of(values, Key::node_id);
  if (!id) return id.error();
  if (*id == 0 || *id > cluster.nodes.size()) {
    return bad_value(values, Key::node_id, "must be between 1 and " + std::to_string(cluster.nodes.size()));
  }
  cluster.own = static_cast<std::uint32_t>(*id);
  return {};
}

Result<> take_membership(const Values& values, Config::Cluster& cluster) {
  const std::string mode = text_of(values, Key::membership);
  cluster.assigns_numbers = mode == "cluster";
  if (cluster.assigns_numbers || mode == "list") return {};
  return bad_value(values, Key::membership, "must be list or cluster, not \"" + mode + "\"");
}

bool wildcard(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

/// The only node for which `fits` is true: 0 for none, an error for several. One match suffices even if `fits` fails
/// for other nodes, such as retired ones whose names no longer resolve.
template <class Fits>
Result<std::uint32_t> only(const Config::Cluster& cluster, Fits fits) {
  std::uint32_t own = 0;
  std::optional<Error> unknown;
  for (std::uint32_t i = 0; i < cluster.nodes.size(); ++i) {
    const Result<bool> mine = fits(cluster.nodes[i]);
    if (!mine) unknown = mine.error();
    if (!mine || !*mine) continue;
    if (own != 0) {
      return client_error(Errc::invalid_argument,
                          "both node " + std::to_string(own) + " and node " + std::to_string(i + 1) +
                              " of the list match this machine: choose one with --node-id or --listen");
    }
    own = i + 1;
  }
  if (own == 0 && unknown) return *std::move(unknown);
  return own;
}

Result<std::uint32_t> find_own(const Config& config, const LocalMachine& machine) {
  const auto& cluster = *config.cluster;
  const auto port_fits = [&](const Config::Node& node) {
    return !cluster.listen_given || node.port == config.listen_port;
  };
  if (cluster.listen_given && !wildcard(config.listen_host)) {
    auto own = only(cluster, [&](const Config::Node& node) -> Result<bool> {
      return node.host == config.listen_host && node.port == config.listen_port;
    });
    if (!own || *own != 0) return own;
  }
  // A pod is named as the first label of its address.
  const auto named = only(cluster, [&](const Config::Node& node) -> Result<bool> {
    return port_fits(node) && (node.host == machine.name || node.host.starts_with(machine.name + "."));
  });
  if (!machine.name.empty() && (!named || *named != 0)) return named;
  return only(cluster, [&](const Config::Node& node) -> Result<bool> {
    if (!port_fits(node)) return false;
    return machine.is_here(node.host);
  });
}

}  // namespace

bool names_a_node(std::string_view word) { return word.find("://") != std::string_view::npos; }

bool is_server_url(std::string_view url) {
  const auto endpoint = parse_url(url, kDefaultPort);
  return endpoint && endpoint->path.empty();
}

std::vector<std::filesystem::path> directories_of_nodes(const Values& values) {
  std::set<std::filesystem::path> directories;
  for (const auto& node : nodes_of_drives(values, kDefaultPort).value_or({})) {
    directories.insert(node.drives.begin(), node.drives.end());
  }
  return {directories.begin(), directories.end()};
}

Result<> take_cluster(const Values& values, Config& config) {
  const bool listed = !words_of(values, Key::nodes).empty();
  const auto words = words_of(values, Key::drives);
  // No directory was taken from them: `data` did not prevail, and they are URLs.
  const bool urls = config.drives.empty() && std::any_of(words.begin(), words.end(), names_a_node);
  if (listed && urls)
    return bad_value(values, Key::drives,
                     "contains node URLs, and nodes is set too: list the nodes in only one of them");
  if (!listed && !urls) return take_groups(values, config);
  // On MinIO, a URL without a port has that of --address.
  const auto default_port = has_minio_syntax(values, Key::listen) ? config.listen_port : kDefaultPort;
  auto nodes = listed ? nodes_of_list(values) : nodes_of_drives(values, default_port);
  if (!nodes) return std::move(nodes).error();
  const Key key = listed ? Key::nodes : Key::drives;
  if (nodes->size() < 2)
    return bad_value(values, key, "a cluster needs at least two nodes: for a standalone server, list only directories");
  config.cluster = Config::Cluster{};  // Clang 16 can't emplace a nested class with defaults.
  config.cluster->nodes = *std::move(nodes);
  config.cluster->listen_given = values[static_cast<std::size_t>(Key::listen)].has_value();
  if (auto taken = take_key(values, config); !taken) return taken;
  if (auto taken = take_ports(values, *config.cluster); !taken) return taken;
  if (auto taken = take_peer_tls(values, config); !taken) return taken;
  if (auto taken = take_membership(values, *config.cluster); !taken) return taken;
  if (auto taken = take_groups(values, config); !taken) return taken;
  const auto& urls_given = words_of(values, key);
  const bool https = std::any_of(urls_given.begin(), urls_given.end(),
                                 [](const std::string& url) { return url.starts_with("https://"); });
  if (https && config.tls_certificate_path.empty()) return bad_value(values, key, "uses https, so tls-cert is needed");
  return take_node_id(values, *config.cluster);
}

Result<> settle_own_node(Config& config, const LocalMachine& machine) {
  auto& cluster = *config.cluster;
  if (cluster.own == 0) {
    const auto own = find_own(config, machine);
    if (!own) return own.error();
    if (*own == 0) {
      return client_error(Errc::invalid_argument, "no node of the list matches this machine: set --node-id");
    }
    cluster.own = *own;
  }
  const auto& node = cluster.nodes[cluster.own - 1];
  if (!node.drives.empty()) {
    config.drives = node.drives;
    config.drives.insert(config.drives.end(), config.metadata_drives.begin(), config.metadata_drives.end());
  }
  if (!cluster.listen_given) {
    config.listen_host = machine.all_addresses;
    config.listen_port = node.port;
  }
  return {};
}

}  // namespace firn::config
