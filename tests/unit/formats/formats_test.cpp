// Compares the stored and sent formats with those of the releases: docs/internals/formats/compatibility.md.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "describe.h"
#include "firn/base/digest.h"
#include "samples.h"
#include "typed/table.h"

namespace firn::formats {
namespace {

struct Release {
  const char* file;
  const char* sha256;
};
/// Nothing edits these files. A release adds one, with the lines of unreleased.txt.
constexpr std::array kReleases{
    Release{"released/0.2.0.txt", "4f09941490be47e76e5e23ddfab3bef64adf5b6eed72f6b622181e1a51eeda92"},
    Release{"released/0.3.0.txt", "1ee1d3b06b1dbb16f019d394f81c2f11e65a45ba6dba531cf0efcfb42ef62a22"},
    Release{"released/0.4.0.txt", "dab2381820389db883036515005f37806c5ef98ccda7d76a3d7f22a8813d70f1"},
    Release{"released/0.5.0.txt", "c86353a4b83aa08d5c35748bcd6f06ea260350bd59a07add9fa58526acade7bb"},
};

std::filesystem::path format_file(const char* name) {
  return std::filesystem::path(FIRN_REPOSITORY) / "tests/unit/formats" / name;
}

std::string read_format_file(const char* name) {
  std::ostringstream text;
  text << std::ifstream(format_file(name)).rdbuf();
  return text.str();
}

Facts released_facts() {
  Facts facts;
  for (const Release& release : kReleases) facts.merge(parse_facts(read_format_file(release.file)));
  return amend(std::move(facts), read_format_file("amended.txt"));
}

Formats product_formats() {
  Formats formats;
  add_product(formats);
  add_metadata_samples(formats);
  add_drive_samples(formats);
  add_worker_samples(formats);
  return formats;
}

TEST(Formats, TheFilesOfReleasesAreUnchanged) {
  for (const Release& release : kReleases) {
    EXPECT_EQ(to_hex(sha256(as_bytes(read_format_file(release.file)))), release.sha256) << release.file;
  }
}

TEST(Formats, KeepEverythingThatWasReleased) {
  const Facts current = product_formats().facts, released = released_facts();
  const Facts lost = without(released, current);
  EXPECT_TRUE(lost.empty())
      << "Stored data and older nodes depend on these lines, which no longer hold:\n"
      << format_facts(lost) << "\nThese lines are new:\n"
      << format_facts(without(current, released))
      << "\nOnly append to a format. For a mere rename, see docs/internals/formats/compatibility.md.";
}

TEST(Formats, HaveTheirAdditionsRecorded) {
  const std::string added = format_facts(without(product_formats().facts, released_facts()));
  if (std::getenv("FIRN_RECORD_FORMATS") != nullptr) std::ofstream(format_file("unreleased.txt")) << added;
  EXPECT_EQ(read_format_file("unreleased.txt"), added)
      << "Record the additions in unreleased.txt: FIRN_RECORD_FORMATS=1 ./dev test formats";
}

TEST(Formats, HaveTheNumbersAndLevelsOfTheCommandTables) {
  const Formats formats = product_formats();
  ASSERT_FALSE(formats.commands.empty());
  for (const Formats::Command& command : formats.commands) {
    SCOPED_TRACE(name_of(command.value.type()));
    EXPECT_EQ(metadata::encode_typed(command.value).number, command.number);
    EXPECT_EQ(metadata::command_type_of(command.value).level, command.level);
  }
}

TEST(Formats, AreAmendedByWholeWords) {
  const Facts facts = parse_facts("struct a::Rule\n  1 id u8\nstruct a::Rules\n  1 id list<a::Rule>\n  2 old u8\n");
  EXPECT_EQ(format_facts(amend(facts, "a::Rule => a::Cors\na::Rules: 1 id => a::Rules: 1 all\n2 old =>\n")),
            "struct a::Cors\n  1 id u8\nstruct a::Rules\n  1 all list<a::Cors>\n");
  EXPECT_THROW(amend(facts, "a::Ru => a::Cors\n"), std::invalid_argument);
}

}  // namespace
}  // namespace firn::formats
