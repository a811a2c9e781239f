#pragma once

#include <memory>
#include <vector>

#include "firn/objects/body.h"
#include "src/cipher.h"
#include "src/protection.h"

namespace firn::objects {

/// Returns the plaintext of `pieces`, whose blocks `stored` yields. No byte of a block is passed on before its tag has
/// been verified. A changed, misplaced or missing block is Errc::corrupt.
///
/// Memory: four blocks for each of the first 256 readers of the process, and one block for each further one.
std::unique_ptr<ObjectReader> decrypting_reader(std::unique_ptr<ObjectReader> stored, std::vector<RunPiece> pieces,
                                                const DataKeys& keys);

}  // namespace firn::objects
