#pragma once

#include "firn/gateway/service.h"
#include "s3/request.h"

namespace firn::gateway {

/// Every S3 Control request has x-amz-account-id. Without it the path belongs to a bucket named "v20180820".
bool is_s3_control_request(const Request& request);

/// ListTagsForResource, TagResource and UntagResource of the S3 Control API, for buckets. Terraform's AWS provider
/// uses them from version 6.23. They share their tags with GetBucketTagging. The account id is ignored.
class ControlTagsService final : public Service {
 public:
  explicit ControlTagsService(objects::Store& store) : store_(store) {}
  /// To be added to the mount table with the filter `is_s3_control_request`.
  Mount mount();

  Result<ServiceRoute> route(const ServiceRequest& request) const override;
  Task<ServiceResponse> handle(const ServiceRequest& request, const ServiceRoute& route) override;

 private:
  objects::Store& store_;
};

}  // namespace firn::gateway
