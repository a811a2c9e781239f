#pragma once

#include <string>
#include <string_view>

#include "describe.h"

/// The output of the hand-written encoders for fixed inputs. Never change an input: add a sample with a new name.
namespace firn::formats {

/// Adds `bytes` in hexadecimal. A run of eight or more zero bytes becomes its length in brackets.
void add_sample(Formats& formats, const std::string& format, const std::string& name, std::string_view bytes);

void add_metadata_samples(Formats& formats);
void add_drive_samples(Formats& formats);
void add_worker_samples(Formats& formats);

}  // namespace firn::formats
