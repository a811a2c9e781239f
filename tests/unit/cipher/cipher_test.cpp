#include "src/cipher.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "run.h"
#include "src/decrypting_reader.h"
#include "src/protection.h"

namespace firn::objects {
namespace {

using metadata::CipherRun;
using metadata::kCipherBlockBytes;
using metadata::kStoredBlockBytes;

/// Yields a text in pieces of one size.
class TextReader final : public ObjectReader {
 public:
  TextReader(std::string text, std::size_t piece_bytes) : text_(std::move(text)), piece_bytes_(piece_bytes) {}
  std::uint64_t length_bytes() const override { return text_.size(); }
  Task<> prepare() override { co_return Unit{}; }
  Task<ByteView> next() override {
    const std::string_view piece = std::string_view(text_).substr(at_, piece_bytes_);
    at_ += piece.size();
    co_return as_bytes(piece);
  }

 private:
  std::string text_;
  std::size_t piece_bytes_, at_ = 0;
};

/// `plain` receives all that the reader passes on, also if it then fails.
Task<> drain(ObjectReader& reader, std::string& plain) {
  CO_TRY(co_await reader.prepare());
  while (true) {
    CO_TRY_LET(const ByteView bytes, co_await reader.next());
    if (bytes.empty()) co_return Unit{};
    plain += as_text(bytes);
  }
}

std::string raw(std::string_view hex) {
  std::string bytes;
  EXPECT_TRUE(from_hex(hex, bytes));
  return bytes;
}

struct Version {
  std::string plain, stored;
  std::vector<CipherRun> runs;
};

struct Cipher : ::testing::Test {
  std::mt19937_64 random{static_cast<unsigned>(::testing::UnitTest::GetInstance()->random_seed())};
  WrappingKey key{Uuid{}, SecretKey(std::string(kSecretKeyBytes, 'w'))};
  std::string served;

  std::uint64_t below(std::uint64_t end) { return random() % end; }

  Version of_parts(const std::vector<std::size_t>& sizes) {
    Version version;
    for (const std::size_t size : sizes) {
      std::string part(size, '\0');
      std::ranges::generate(part, [this] { return static_cast<char>(random()); });
      version.stored += encrypt_body(part, key, version.runs);
      version.plain += part;
    }
    return version;
  }

  /// Half of the ends are at most one byte from the start of a block of the first run.
  ByteRange some_range(const Version& version) {
    const auto position = [&] {
      const std::uint64_t any = below(version.plain.size() + 1);
      const std::uint64_t near = std::max<std::uint64_t>(any - any % kCipherBlockBytes + below(3), 1) - 1;
      return below(2) == 0 ? any : std::min<std::uint64_t>(near, version.plain.size());
    };
    const std::uint64_t first = position(), second = position();
    return {std::min(first, second), std::max(first, second) - std::min(first, second)};
  }

  /// Leaves the bytes in `served`.
  Result<> read(const Version& version, ByteRange range, std::size_t piece_bytes = 50'001) {
    served.clear();
    TRY_LET(CipherRange blocks, locate(version.runs, range));
    const std::size_t offset = std::min<std::size_t>(blocks.stored.offset, version.stored.size());
    auto stored = std::make_unique<TextReader>(version.stored.substr(offset, blocks.stored.length), piece_bytes);
    const auto reader = decrypting_reader(std::move(stored), std::move(blocks.pieces), DataKeys(key.secret));
    EXPECT_EQ(reader->length_bytes(), range.length);
    return test::run(drain(*reader, served));
  }

  void expect_rejected(const Version& damaged) {
    EXPECT_EQ(read(damaged, {0, damaged.plain.size()}).code(), Errc::corrupt);
    EXPECT_TRUE(damaged.plain.starts_with(served)) << "wrong bytes were served before the error";
  }

  /// A copy by reference, as a part or a stitched file has it.
  void append_reference(Version& to, const Version& from, ByteRange range) {
    CipherRange blocks = locate(from.runs, range).value();
    for (RunPiece& piece : blocks.pieces) {
      wrap_key(unwrap_key(piece.whole, key.secret).value(), key, to.runs.emplace_back(piece.part));
    }
    to.stored += from.stored.substr(blocks.stored.offset, blocks.stored.length);
    to.plain += from.plain.substr(range.offset, range.length);
  }
};

// The values were computed from docs/internals/formats/encryption.md with Python's `cryptography` package.
TEST_F(Cipher, ReadsTheDocumentedFormat) {
  const CipherRun run{.bucket_key = {},
                      .wrapped_key = raw("1be2c3060291a3d0582fc82b18517c74016c59370e4502ec357f3079a998555ff23c26115a953"
                                         "ef4314fdf6d2c8649c4559fd6e840a57ceea4996da5eeb3eb1069"),
                      .first_block = 258,
                      .skip_bytes = 9,
                      .plain_bytes = 18,
                      .stored_bytes = 43};
  const Version version{
      "", raw("49ca662b62f757c4f4b4c1fae9244e0f48372d1aabedf521f0e50f42e0abbbb60b2b7febd9815d14908ef3"), {run}};
  ASSERT_TRUE(read(version, {0, 18}));
  EXPECT_EQ(served, "stored in format 1");
  const std::string check = raw("7373737373737373737373737373737301a27d712dc0f29e815b7739b37406b732");
  EXPECT_TRUE(matches_customer_check(check, key.secret.text()));
  EXPECT_FALSE(matches_customer_check(check, std::string(kSecretKeyBytes, 'x')));
  EXPECT_FALSE(matches_customer_check("", key.secret.text()));
  EXPECT_EQ(customer_etag(key.secret, check, std::string(32, '0')), "269deeae599b380290a5700cd328f259");
}

TEST_F(Cipher, ReadsAnyRangeOfUnevenParts) {
  constexpr std::size_t kBlock = kCipherBlockBytes;
  const Version version = of_parts({5 * kBlock + 1, 1, kBlock, 0, kBlock - 1, 2 * kBlock + 17});
  EXPECT_EQ(version.stored.size(), metadata::stored_bytes(version.plain.size(), version.runs));
  for (int i = 0; i < 300; ++i) {
    const ByteRange range = i == 0 ? ByteRange{0, version.plain.size()} : some_range(version);
    // The second size puts the ends of pieces inside of tags.
    ASSERT_TRUE(read(version, range, i % 2 == 0 ? 1'000 + below(200'000) : kStoredBlockBytes - 1));
    ASSERT_TRUE(served == version.plain.substr(range.offset, range.length)) << range.offset << "+" << range.length;
  }
}

TEST_F(Cipher, ReadsReferencesToReferences) {
  Version version = of_parts({3 * kCipherBlockBytes + 5, 70'000});
  for (int generation = 0; generation < 40; ++generation) {
    Version copy;
    while (copy.plain.size() < 200'000) append_reference(copy, version, some_range(version));
    version = std::move(copy);
    const ByteRange range = some_range(version);
    ASSERT_TRUE(read(version, range));
    ASSERT_TRUE(served == version.plain.substr(range.offset, range.length));
    if (version.runs.size() > 50) version = of_parts({200'000});
  }
}

TEST_F(Cipher, RejectsAnyChangedBit) {
  const Version version = of_parts({6 * kCipherBlockBytes + 100, 300});
  for (int i = 0; i < 100; ++i) {
    Version damaged = version;
    const std::size_t in_tag = (1 + below(6)) * kStoredBlockBytes - 1 - below(metadata::kCipherTagBytes);
    char& byte = damaged.stored[i % 2 == 0 ? in_tag : below(damaged.stored.size())];
    byte = static_cast<char>(byte ^ (1 << below(8)));
    expect_rejected(damaged);
  }
}

TEST_F(Cipher, RejectsBlocksInAnotherPlace) {
  const Version version = of_parts({2 * kCipherBlockBytes, 2 * kCipherBlockBytes});
  for (const std::size_t other : {1, 2}) {  // The next block, and the block of the same number in the next part.
    Version damaged = version;
    char* const blocks = damaged.stored.data();
    std::swap_ranges(blocks, blocks + kStoredBlockBytes, blocks + other * kStoredBlockBytes);
    expect_rejected(damaged);
  }
}

TEST_F(Cipher, RejectsATruncatedBody) {
  const Version version = of_parts({2 * kCipherBlockBytes + 9});
  for (const std::size_t size : {0UL, 1UL, kStoredBlockBytes, 2 * kStoredBlockBytes, version.stored.size() - 1}) {
    Version damaged = version;
    damaged.stored.resize(size);
    expect_rejected(damaged);
  }
}

TEST_F(Cipher, RejectsAChangedRun) {
  const Version whole = of_parts({4 * kCipherBlockBytes});
  Version version;
  append_reference(version, whole, {kCipherBlockBytes + 10, 100'000});
  for (const auto number :
       {&CipherRun::first_block, &CipherRun::skip_bytes, &CipherRun::plain_bytes, &CipherRun::stored_bytes}) {
    for (const std::uint64_t change : {1UL, ~0UL, kStoredBlockBytes, 1UL << 63}) {
      Version damaged = version;
      damaged.runs.front().*number += change;
      expect_rejected(damaged);
    }
  }
  key.secret = SecretKey::random();
  expect_rejected(version);
}

TEST_F(Cipher, NeverRepeatsAKeyStream) {
  constexpr std::size_t kBodies = 50, kBlocks = 3;
  const std::string zeros(kBlocks * kCipherBlockBytes, '\0');
  std::vector<CipherRun> runs;
  std::set<std::string> streams;
  for (std::size_t attempt = 0; attempt < kBodies; ++attempt) {
    const std::string stored = encrypt_body(zeros, key, runs);
    for (std::size_t block = 0; block < kBlocks; ++block) streams.insert(stored.substr(block * kStoredBlockBytes, 32));
  }
  EXPECT_EQ(streams.size(), kBodies * kBlocks);
}

TEST_F(Cipher, KeepsTheIdOfADataKeyThatIsWrappedAgain) {
  const Version version = of_parts({10, 10});
  CipherRun again = version.runs[0];
  const WrappingKey other{Uuid{{1}}, SecretKey::random()};
  wrap_key(unwrap_key(again, key.secret).value(), other, again);
  EXPECT_EQ(again.bucket_key, other.id);
  EXPECT_EQ(again.wrapped_key.substr(0, 16), version.runs[0].wrapped_key.substr(0, 16));
  EXPECT_NE(again.wrapped_key.substr(0, 16), version.runs[1].wrapped_key.substr(0, 16));
  EXPECT_EQ(unwrap_key(again, key.secret).code(), Errc::corrupt);
}

}  // namespace
}  // namespace firn::objects
