#include "firn/metadata/versions.h"

// SKELETON
