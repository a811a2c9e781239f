#include "firn/import/importer.h"

namespace firn::importing {

// SKELETON
struct Importer::State {};
Importer::Importer(Runtime&, objects::Store&) {}
Importer::~Importer() = default;
void Importer::start(jobs::Runner&) {}
void Importer::stop() {}

}  // namespace firn::importing
