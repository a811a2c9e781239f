#include "firn/metadata/request_client.h"

#include "firn/base/try.h"

namespace firn::metadata {

RequestClient::RequestClient(Client& node, ReadToken token)
    : node_(node), needs_barrier_(node.needs_barrier()), token_(token) {
  set_sealer(node.sealer());
}

void RequestClient::add(ReadToken token) {
  for (GroupId group; group.value < kGroupsMax; ++group.value) {
    if (token.covers(group)) token_.add(group);
  }
}

Task<> RequestClient::cover(GroupId group) {
  // The read itself rejects a group that does not exist.
  if (!needs_barrier_ || token_.covers(group) || group.value >= node_.groups()) co_return Unit{};
  CO_TRY(co_await node_.group(group).barrier());
  token_.add(group);
  co_return Unit{};
}

Task<ReadToken> RequestClient::token_for(BucketId bucket) {
  CO_TRY(co_await cover(group_of(bucket)));
  co_return token_;
}

Task<TypedResponse> RequestClient::execute_typed(TypedRequest command) {
  Result<TypedResponse> response = co_await node_.execute_typed(std::move(command));
  // After an unknown outcome, this node may not have applied the command yet.
  if (!response) expire();
  co_return response;
}

Task<TypedResponse> RequestClient::read_typed(TypedRequest query) {
  CO_TRY(co_await cover(query.group));
  query.token = token_;
  co_return co_await node_.read_typed(std::move(query));
}

Task<FoundObject> RequestClient::find_object(BucketId bucket, std::string_view key, bool with_bodies) {
  CO_TRY(co_await cover(group_of(bucket)));
  co_return co_await node_.find_object_after(token_, bucket, key, with_bodies);
}

Task<ListPage> RequestClient::list_objects(ListQuery query) {
  CO_TRY(co_await cover(group_of(query.bucket)));
  query.token = token_;
  co_return co_await node_.list_objects(std::move(query));
}

Task<BucketUsage> RequestClient::usage(BucketId bucket) {
  return needs_barrier_ ? read(GetUsage{bucket}) : node_.usage(bucket);
}

Task<Upload> RequestClient::find_upload(BucketId bucket, std::string_view key, const Uuid& upload) {
  return needs_barrier_ ? read(FindUpload{bucket, std::string(key), upload}) : node_.find_upload(bucket, key, upload);
}

Task<PartPage> RequestClient::list_parts(BucketId bucket, std::string_view key, const Uuid& upload,
                                         std::uint32_t part_number_marker, std::uint32_t max_parts) {
  if (!needs_barrier_) return node_.list_parts(bucket, key, upload, part_number_marker, max_parts);
  return read(ListParts{bucket, std::string(key), upload, part_number_marker, max_parts});
}

Task<UploadPage> RequestClient::list_uploads(UploadQuery query) {
  return needs_barrier_ ? read(ListUploads{std::move(query)}) : node_.list_uploads(std::move(query));
}

}  // namespace firn::metadata
