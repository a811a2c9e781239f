#pragma once

#include "firn/base/time_formats.h"
