#include "records.h"

#include <algorithm>
#include <random>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"

namespace firn::identity {

struct Records::Node {
  struct Item {
    std::string key;
    RecordPtr record;
    std::uint_fast32_t priority = 0;
  };
  std::shared_ptr<const Item> item;
  std::shared_ptr<const Node> left, right;
};

namespace {

using Node = Records::Node;
using NodePtr = std::shared_ptr<const Node>;
using ItemPtr = std::shared_ptr<const Node::Item>;

// NOLINTBEGIN(misc-no-recursion): the depth of a treap is logarithmic.

NodePtr make_node(ItemPtr item, NodePtr left, NodePtr right) {
  return std::make_shared<const Node>(Node{std::move(item), std::move(left), std::move(right)});
}

/// All keys of `low` are below those of `high`.
NodePtr join(const NodePtr& low, const NodePtr& high) {
  if (!low || !high) return low ? low : high;
  if (low->item->priority > high->item->priority) return make_node(low->item, low->left, join(low->right, high));
  return make_node(high->item, join(low, high->left), high->right);
}

/// The nodes below and above `key`.
std::pair<NodePtr, NodePtr> split(const NodePtr& node, std::string_view key) {
  if (!node) return {};
  const int order = key.compare(node->item->key);
  if (order == 0) return {node->left, node->right};
  auto [low, high] = split(order < 0 ? node->left : node->right, key);
  if (order < 0) return {std::move(low), make_node(node->item, std::move(high), node->right)};
  return {make_node(node->item, node->left, std::move(low)), std::move(high)};
}

NodePtr without(const NodePtr& node, std::string_view key) {
  if (!node) return {};
  const int order = key.compare(node->item->key);
  if (order == 0) return join(node->left, node->right);
  if (order < 0) return make_node(node->item, without(node->left, key), node->right);
  return make_node(node->item, node->left, without(node->right, key));
}

/// `node` does not have the item's key.
NodePtr with(const NodePtr& node, const ItemPtr& item) {
  if (!node || item->priority > node->item->priority) {
    auto [low, high] = split(node, item->key);
    return make_node(item, std::move(low), std::move(high));
  }
  if (item->key < node->item->key) return make_node(node->item, with(node->left, item), node->right);
  return make_node(node->item, node->left, with(node->right, item));
}

/// Visits the keys from `from` on. False once `visit` has returned false.
template <class Visit>
bool walk(const Node* node, std::string_view from, const Visit& visit) {
  if (node == nullptr) return true;
  if (node->item->key >= from && (!walk(node->left.get(), from, visit) || !visit(*node->item))) return false;
  return walk(node->right.get(), from, visit);
}

// NOLINTEND(misc-no-recursion)

ItemPtr make_item(std::string key, RecordPtr record) {
  thread_local std::minstd_rand priorities(std::random_device{}());
  return std::make_shared<const Node::Item>(Node::Item{std::move(key), std::move(record), priorities()});
}

std::string joined(char letter, std::string_view first, std::string_view second) {
  return std::string(1, letter).append(first).append(1, '/').append(second);
}

/// Empty if the record is in no index.
std::string index_of(const Record& record) {
  if (const auto* account = std::get_if<Account>(&record.value)) return canonical_index(account->canonical_id);
  if (const auto* entity = std::get_if<Entity>(&record.value)) {
    return entity_index(entity->kind, entity->account, entity->name);
  }
  if (const auto* policy = std::get_if<ManagedPolicy>(&record.value))
    return policy_index(policy->account, policy->name);
  if (const auto* key = std::get_if<AccessKey>(&record.value)) return key_index(key->account, key->user, key->id);
  if (const auto* provider = std::get_if<OidcProvider>(&record.value)) {
    return provider_index(provider->account, provider->url);
  }
  return {};
}

policy::PolicyPtr parsed(const std::string& document, policy::Kind kind) {
  return policy::Policy::parse(document, kind).value_or(nullptr);
}

std::shared_ptr<Record> compile(std::string key, Record::Value value) {
  auto record = std::make_shared<Record>(Record{.key = std::move(key), .value = std::move(value)});
  const auto add = [&record](std::string name, const std::string& document) {
    record->policies.push_back({std::move(name), parsed(document, policy::Kind::identity)});
  };
  if (const auto* entity = std::get_if<Entity>(&record->value)) {
    for (const auto& [name, document] : entity->inline_policies) add(name, document);
    if (entity->kind == EntityKind::role) record->trust = parsed(entity->trust_policy, policy::Kind::trust);
  } else if (const auto* managed = std::get_if<ManagedPolicy>(&record->value)) {
    const auto version = std::ranges::find(managed->versions, managed->default_version, &PolicyVersion::number);
    add(managed->name, version == managed->versions.end() ? std::string() : version->document);
  } else if (const auto* access = std::get_if<AccessKey>(&record->value);
             access != nullptr && !access->policy.empty()) {
    add("service account policy", access->policy);
  }
  return record;
}

RecordPtr built_in(std::string key, Record::Value value) {
  const std::shared_ptr<Record> record = compile(std::move(key), std::move(value));
  record->is_built_in = true;
  return record;
}

RecordPtr default_account() {
  const PrincipalPtr root = server_root();
  return built_in(record_key(RecordType::account, kDefaultAccount),
                  Account{.id = root->account, .name = root->account_name, .canonical_id = root->canonical_id});
}

Records make_initial() {
  constexpr std::size_t kIdDigits = 17;
  Records records;
  records.put(default_account());
  for (const policy::BuiltIn& each : policy::built_in_policies()) {
    ManagedPolicy managed{.account = std::string(kBuiltInAccount), .name = std::string(each.name)};
    managed.id = "ANPA" + to_hex(sha256(as_bytes(each.name))).substr(0, kIdDigits);
    managed.versions.push_back({.document = std::string(each.document)});
    std::string key = record_key(RecordType::policy, managed.id);
    records.put(built_in(std::move(key), std::move(managed)));
  }
  return records;
}

template <class T>
Result<RecordPtr> decode_as(const std::string& key, std::string_view value) {
  TRY_LET(T decoded, metadata::decode_value<T>(value));
  RecordPtr record = make_record(key, std::move(decoded));
  if (std::ranges::any_of(record->policies, [](const NamedPolicy& each) { return !each.policy; })) {
    log::warn("identity: record {} has a policy that this release cannot parse; its users are denied", key);
  }
  return record;
}

}  // namespace

std::string record_key(RecordType type, std::string_view id) { return joined(static_cast<char>(type), {}, id); }
std::string block_key(std::string_view access_key) {
  return record_key(RecordType::local, "block/").append(access_key);
}

// Index keys begin with a capital letter, so they sort before all record keys.
std::string canonical_index(std::string_view canonical_id) { return joined('C', {}, canonical_id); }
std::string entity_index(EntityKind kind, std::string_view account, std::string_view name) {
  return joined(kind == EntityKind::user ? 'U' : kind == EntityKind::group ? 'G' : 'R', account, lower_case(name));
}
std::string policy_index(std::string_view account, std::string_view name) {
  return joined('P', account, lower_case(name));
}
std::string key_index(std::string_view account, std::string_view user, std::string_view id) {
  return joined('K', account, user).append(1, '/').append(id);
}
std::string provider_index(std::string_view account, std::string_view url) {
  return joined('O', account, without_scheme(url));
}

std::string_view without_scheme(std::string_view url) {
  const std::size_t end = url.find("://");
  return end == std::string_view::npos ? url : url.substr(end + 3);
}

RecordPtr make_record(std::string key, Record::Value value) { return compile(std::move(key), std::move(value)); }

RecordPtr make_stand_in(const std::string& key) {
  if (has_type(key, RecordType::key)) {
    return make_record(key, AccessKey{.id = key.substr(record_key(RecordType::key, {}).size()),
                                      .account = std::string(kDefaultAccount),
                                      .active = false,
                                      .description = "Sealed under a missing master key"});
  }
  if (key.starts_with(block_key({}))) return make_record(key, Bytes{key.substr(block_key({}).size())});
  if (key == record_key(RecordType::shared, kTokenKeyId) || key == record_key(RecordType::local, kTokenKeyId)) {
    return make_record(key, Bytes{});
  }
  return nullptr;
}

bool is_stand_in(const Record& record) {
  if (const auto* key = std::get_if<AccessKey>(&record.value)) return key->secret.empty();
  const auto* bytes = std::get_if<Bytes>(&record.value);
  return bytes != nullptr && bytes->bytes.empty();
}

bool has_token_key(const Records& records, RecordType type) {
  const Record* const record = records.find(record_key(type, kTokenKeyId));
  return record != nullptr && !is_stand_in(*record);
}

std::string encode_record(const Record& record) {
  return std::visit([](const auto& value) { return metadata::encode_value(value); }, record.value);
}

Result<RecordPtr> decode_record(const std::string& key, std::string_view value) {
  if (has_type(key, RecordType::account)) return decode_as<Account>(key, value);
  if (has_type(key, RecordType::entity)) return decode_as<Entity>(key, value);
  if (has_type(key, RecordType::policy)) return decode_as<ManagedPolicy>(key, value);
  if (has_type(key, RecordType::key)) return decode_as<AccessKey>(key, value);
  if (has_type(key, RecordType::provider)) return decode_as<OidcProvider>(key, value);
  if (has_type(key, RecordType::shared) || has_type(key, RecordType::local)) return decode_as<Bytes>(key, value);
  return error(Errc::unsupported_version, "an identity record has an unknown type");
}

const Records& Records::initial() {
  static const Records kInitial = make_initial();
  return kInitial;
}

const Record* Records::find(std::string_view key) const {
  for (const Node* node = root_.get(); node != nullptr;) {
    const int order = key.compare(node->item->key);
    if (order == 0) return node->item->record.get();
    node = order < 0 ? node->left.get() : node->right.get();
  }
  return nullptr;
}

void Records::scan(std::string_view prefix, const std::function<bool(const Record&)>& visit) const {
  walk(root_.get(), prefix,
       [&](const Node::Item& item) { return item.key.starts_with(prefix) && visit(*item.record); });
}

void Records::scan_stored(std::string_view after, const std::function<bool(const Record&)>& visit) const {
  walk(root_.get(), std::max<std::string_view>(after, "a"),
       [&](const Node::Item& item) { return item.key == after || item.record->is_built_in || visit(*item.record); });
}

void Records::drop_index(const Record& record) {
  // Within one transaction, another record may already have taken the name.
  if (const std::string index = index_of(record); find(index) == &record) root_ = without(root_, index);
}

void Records::put(const RecordPtr& record) {
  if (const Record* const old = find(record->key)) {
    drop_index(*old);
    root_ = without(root_, record->key);
  } else {
    ++size_;
  }
  root_ = with(root_, make_item(record->key, record));
  std::string index = index_of(*record);
  if (index.empty()) return;
  if (find(index) != nullptr) root_ = without(root_, index);
  root_ = with(root_, make_item(std::move(index), record));
}

void Records::erase(const std::string& key) {
  const Record* const old = find(key);
  if (old == nullptr) return;
  if (key == record_key(RecordType::account, kDefaultAccount)) return put(default_account());
  drop_index(*old);
  root_ = without(root_, key);
  --size_;
}

Result<> Records::apply(const std::string& key, std::string_view value) {
  if (value.empty()) {
    erase(key);
    return {};
  }
  TRY_LET(const RecordPtr record, decode_record(key, value));
  put(record);
  return {};
}

const Record* find_policy(const Records& records, std::string_view arn) {
  constexpr std::string_view kStart = "arn:aws:iam::";
  if (!arn.starts_with(kStart)) return nullptr;
  const std::string_view account = arn.substr(kStart.size(), arn.find(':', kStart.size()) - kStart.size());
  const Record* const record = records.find(policy_index(account, arn.substr(arn.rfind('/') + 1)));
  return record != nullptr && arn_of(std::get<ManagedPolicy>(record->value)) == arn ? record : nullptr;
}

const Record* find_policy(const Records& records, std::string_view account, std::string_view name) {
  const Record* const own = records.find(policy_index(account, name));
  return own != nullptr ? own : records.find(policy_index(kBuiltInAccount, name));
}

std::string arn_of(const Entity& entity) {
  const char* const type = entity.kind == EntityKind::user    ? ":user"
                           : entity.kind == EntityKind::group ? ":group"
                                                              : ":role";
  return "arn:aws:iam::" + entity.account + type + entity.path + entity.name;
}

std::string arn_of(const ManagedPolicy& policy) {
  return "arn:aws:iam::" + policy.account + ":policy" + policy.path + policy.name;
}

std::string arn_of(const OidcProvider& provider) {
  return "arn:aws:iam::" + provider.account + ":oidc-provider/" + std::string(without_scheme(provider.url));
}

}  // namespace firn::identity
