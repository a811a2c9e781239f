#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "firn/metadata/client.h"
#include "firn/metadata/groups.h"

namespace firn::metadata {

/// The largest command a log takes: a copy of an object of 10,000 parts needs about 1 MiB.
inline constexpr std::size_t kCommandBytesMax = 4 << 20;

struct CreateBucket {
  std::string name, location;
  BucketId id = {};  ///< The number that was assigned; 0: the next of this group.
};
struct DeleteBucket {
  std::string name;
  BucketId id = {};  ///< Deletes only this bucket. 0: any bucket with the name.
};
/// Group 0 only: assigns the name to a bucket of another group.
struct AssignBucket {
  std::string name, location;
  GroupId group;
  BucketId instead_of;  ///< The bucket that has the name but will never be created. 0: none.
};
/// Group 0 only: releases the name of a deleted bucket.
struct ForgetBucket {
  std::string name;
  BucketId id;
};
/// Drops at most `limit` leftover parts and uploads of a deleted bucket.
struct SweepBucket {
  BucketId bucket;
  std::uint32_t limit = 0;
};
struct DeleteObjects {
  BucketId bucket;
  std::vector<DeleteObject> keys;
};
struct PutTags {
  BucketId bucket;
  std::string key;
  NameValues tags;
};
struct CreateUpload {
  BucketId bucket;
  Upload upload;
};
struct AbortUpload {
  BucketId bucket;
  std::string key;
  Uuid upload;
};
struct RegisterGateway {
  Uuid gateway;
};
struct RotateLease {
  Uuid gateway;
  LeaseId closing;  ///< 0: none.
};
struct PutClusterMap {
  MapRecord map;
};
struct PutConfig {
  std::string name, value;  ///< No value: removes the name.
};
struct DropFreed {
  std::vector<std::uint64_t> sequences;
  std::uint64_t map_version = 0;  ///< 0: whichever is recorded.
};
/// Only each extent's id and `missing` are used.
struct MarkMissing {
  std::vector<DegradedExtent> extents;
};
struct MarkGood {
  std::vector<GoodShards> extents;  ///< Epoch 0, of logs that were written without one: whichever is recorded.
};

/// Any command of typed/table.cpp, encoded.
struct TypedCommand {
  std::uint32_t number = 0;
  std::string payload;
};

using Operation =
    std::variant<CreateBucket, DeleteBucket, SweepBucket, PutObject, DeleteObjects, RenameObject, PutTags, CreateUpload,
                 PutPart, CompleteUpload, AbortUpload, RegisterGateway, RotateLease, PutClusterMap, PutConfig,
                 DropFreed, MarkMissing, MarkGood, AssignBucket, ForgetBucket, TypedCommand>;

/// Whether the state's time is further ahead of `now_ms` than clock skew and a slow proposal explain.
constexpr bool is_too_far_ahead(UnixMs state_ms, UnixMs now_ms) { return state_ms - 5'000 > now_ms; }

/// One entry of the log: docs/internals/formats/commands.md.
struct Command {
  std::uint32_t feature_level = kFeatureLevel;
  std::uint32_t shard_epoch = 1;
  std::uint64_t request_id = 0;
  UnixMs time_ms = 0;
  bool resets_time = false;  ///< `time_ms` replaces the state's time if that is too far ahead of it.
  Operation operation;
};

std::string encode_command(Command command);
/// Errc::unsupported_version for a newer version or feature level; corrupt for values that Firn never proposes.
Result<Command> decode_command(std::string_view entry, std::uint32_t known_level = kFeatureLevel);

}  // namespace firn::metadata
