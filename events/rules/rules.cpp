#include "firn/events/rules.h"
