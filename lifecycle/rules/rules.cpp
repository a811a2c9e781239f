#include "firn/lifecycle/rules.h"

// SKELETON
