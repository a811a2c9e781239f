#pragma once

#include <google/protobuf/message_lite.h>

#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/model.h"
#include "record.pb.h"

namespace firn::metadata {

/// Converts between the model and the protobuf messages that rows and commands share. `from_proto` returns false for
/// values that Firn never writes.

void to_proto(const Attributes& attributes, proto::Attributes& out);
Attributes from_proto(const proto::Attributes& in);

/// An earlier release knows five algorithms and stops at a higher number. So a checksum of another one is kept under
/// algorithm 0, and its value begins with the number: to that release there is no checksum, and it passes the value on.
bool number_is_in_value(ChecksumAlgorithm algorithm);
std::uint8_t kept_algorithm(ChecksumAlgorithm algorithm);
std::string kept_value(Checksum checksum);
/// Converts a checksum from its stored form back to its own algorithm.
Checksum as_meant(Checksum kept);

/// Empty if encryption is off.
std::string to_bytes(const Encryption& encryption);
/// Malformed bytes give an unknown mode, so that they are never taken for a plain object.
Encryption encryption_from_bytes(std::string_view bytes);

void to_proto(const std::vector<CipherRun>& runs, google::protobuf::RepeatedPtrField<std::string>& out);
bool from_proto(const google::protobuf::RepeatedPtrField<std::string>& in, std::vector<CipherRun>& out);

void to_proto(const Checksum& checksum, proto::Checksum& out);
bool from_proto(const proto::Checksum& in, Checksum& out);
/// `algorithm` is in its stored form.
bool valid_checksum_kind(std::uint32_t algorithm, std::uint32_t type);

void to_proto(const PartInfo& part, proto::PartInfo& out);
PartInfo from_proto(const proto::PartInfo& in);

void to_proto(const Slice& slice, proto::Slice& out);
Slice from_proto(const proto::Slice& in);

void to_proto(const NameValues& pairs, google::protobuf::RepeatedPtrField<proto::NameValue>& out);
NameValues from_proto(const google::protobuf::RepeatedPtrField<proto::NameValue>& in);

void to_proto(const Upload& upload, proto::UploadRow& out);
bool from_proto(const proto::UploadRow& in, Upload& out);

void to_proto(const Bucket& bucket, proto::BucketRow& out);
Bucket from_proto(const proto::BucketRow& in);

void to_proto(const MapRecord& map, proto::MapRow& out);
bool from_proto(const proto::MapRow& in, MapRecord& out);

std::string to_bytes(const Uuid& id);
bool from_bytes(std::string_view bytes, Uuid& id);

std::string serialized(const google::protobuf::MessageLite& message);
bool parse(std::string_view bytes, google::protobuf::MessageLite& message);

}  // namespace firn::metadata
