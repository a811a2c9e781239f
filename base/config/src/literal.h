#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "sources.h"
#include "values.h"

// Firn 0.1.0 used every value exactly as written. Drives that it formatted keep that reading wherever another one would
// open different directories or change a secret (docs/internals/decisions/0028).

namespace firn::config {

/// The settings as 0.1.0 read them.
struct LiteralSettings {
  Values values;
  /// False if the command line or the file has something that 0.1.0 rejected. `values` holds the rest.
  bool complete = true;
  /// A FIRN_ variable that 0.1.0 did not have is set. `values` leaves it out, so they must not be used as a whole.
  bool new_variables = false;
};

LiteralSettings read_literally(const CommandLine& line, const std::string& yaml, Variables& variables);

/// Whether any of the directories is a formatted drive.
bool holds_a_drive(const std::vector<std::filesystem::path>& directories);
/// Whether they hold a drive, and none has kNormalisedMark.
bool formatted_by_first_release(const std::vector<std::filesystem::path>& directories);

/// On drives of 0.1.0, replaces paths and secrets in `settings` by their literal spelling, with a warning for each.
/// Returns whether it replaced any.
bool keep_literal_spelling(const LiteralSettings& literal, Settings& settings);

/// Offers a cluster's node the literal secrets as well, in case it joins nodes that use those.
void offer_literal_secrets(const LiteralSettings& literal, Config& config);

}  // namespace firn::config
