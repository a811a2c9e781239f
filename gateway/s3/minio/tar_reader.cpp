#include "s3/minio/tar_reader.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kBlockBytes = 512;
constexpr std::size_t kRecordsMax = 64;
/// For a pax header or a GNU long name, as in Go's archive/tar.
constexpr std::size_t kExtensionBytesMax = 1 << 20;
/// A pax size is parsed again for each header up to its file.
constexpr std::size_t kSizeDigitsMax = 20;

struct TarField {
  std::size_t offset, bytes;
  /// Up to its first NUL.
  std::string_view of(std::string_view block) const {
    const std::string_view text = block.substr(offset, bytes);
    return text.substr(0, text.find('\0'));
  }
  std::optional<std::uint64_t> octal_of(std::string_view block) const {
    return parse_leading_number<std::uint64_t, 8>(trimmed(of(block)));
  }
};
constexpr TarField kNameField{0, 100}, kSizeField{124, 12}, kChecksumField{148, 8}, kMagicField{257, 6},
    kPrefixField{345, 155};
constexpr std::size_t kTypeOffset = 156;

Error invalid_tar(std::string_view reason) {
  return client_error(Errc::invalid_request, "The body is not a valid tar archive: " + std::string(reason) + ".");
}

bool has_valid_checksum(std::string_view block) {
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < kBlockBytes; ++i) {
    sum += i - kChecksumField.offset < kChecksumField.bytes ? ' ' : static_cast<unsigned char>(block[i]);
  }
  return kChecksumField.octal_of(block) == sum;
}

/// Each record is "LENGTH NAME=VALUE\n", and its length counts all of that.
Result<> read_pax_records(std::string_view text, TarMember& member) {
  while (!text.empty()) {
    const std::size_t space = text.find(' '), equals = text.find('=');
    const std::uint64_t length = parse_number(text.substr(0, space)).value_or(0);
    if (space >= equals || equals >= length || length > text.size() || text[length - 1] != '\n') {
      return invalid_tar("a pax record is malformed");
    }
    if (member.records.size() == kRecordsMax) return invalid_tar("a file has too many pax records");
    const auto [name, value] = member.records.emplace_back(text.substr(space + 1, equals - space - 1),
                                                           text.substr(equals + 1, length - equals - 2));
    if (name == "path") member.name = value.substr(0, kTarNameBytesMax + 1);
    if (name == "size" && value.size() > kSizeDigitsMax) return invalid_tar("a pax size is too long");
    text.remove_prefix(length);
  }
  return Unit{};
}

/// The GNU format has other fields in the place of the prefix.
std::string name_in(std::string_view block) {
  const std::string_view prefix = kMagicField.of(block) == "ustar" ? kPrefixField.of(block) : "";
  return std::string(prefix).append(prefix.empty() ? "" : "/").append(kNameField.of(block));
}

bool is_sparse(const TarMember& member, char type) {
  return type == 'S' ||
         std::ranges::any_of(member.records, [](const auto& each) { return each.first.starts_with("GNU.sparse."); });
}

/// A pax record overrides the header's field.
std::optional<std::uint64_t> size_of(std::string_view block, const TarMember& member) {
  const auto stated = std::ranges::find(member.records, "size", [](const auto& each) { return each.first; });
  return stated == member.records.end() ? kSizeField.octal_of(block) : parse_number(stated->second);
}

}  // namespace

Result<bool> TarReader::advance(std::size_t bytes) {
  const std::size_t left = rest_.size() - std::min(bytes, rest_.size());
  while (rest_.size() > left) TRY(read_entry());
  // minio-go omits the two empty blocks at the end.
  if (rest_.empty() && (!next_.name.empty() || !next_.records.empty())) return invalid_tar("a file is incomplete");
  return !rest_.empty();
}

Result<> TarReader::read_entry() {
  const std::string_view block = rest_.substr(0, kBlockBytes);
  rest_.remove_prefix(block.size());
  if (block.find_first_not_of('\0') == std::string_view::npos) {
    has_ended_ = true;
    return Unit{};
  }
  if (has_ended_ || block.size() < kBlockBytes || !has_valid_checksum(block)) return invalid_tar("a header is damaged");
  const char type = block[kTypeOffset];
  const bool has_content = type < '1' || type > '6';
  const auto size = has_content ? size_of(block, next_) : 0;
  if (!size || *size > rest_.size()) return invalid_tar("a file is incomplete");
  const std::string_view content = rest_.substr(0, *size);
  rest_.remove_prefix(std::min(rest_.size(), (*size + kBlockBytes - 1) / kBlockBytes * kBlockBytes));
  if (type == 'x' || type == 'L' || type == 'K' || type == 'g') {
    if (content.size() > kExtensionBytesMax) return invalid_tar("an extended header has more than 1 MiB");
    if (type == 'L') next_.name = TarField{0, kTarNameBytesMax + 1}.of(content);
    return type == 'x' ? read_pax_records(content, next_) : Unit{};
  }
  TarMember member = std::exchange(next_, {});
  if (is_sparse(member, type)) return client_error(Errc::not_implemented, "Sparse files are not implemented.");
  if (!has_content && type != '5') return Unit{};
  if (members_.size() == kTarMembersMax) return invalid_tar("it has more than 10,000 files");
  if (member.name.empty()) member.name = name_in(block);
  member.is_directory = type == '5';
  member.content = content;
  members_.push_back(std::move(member));
  return Unit{};
}

}  // namespace firn::gateway
