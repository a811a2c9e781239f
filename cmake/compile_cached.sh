#!/bin/sh
# compile_cached.sh CCACHE COMPILER ARGUMENT...: compiles through ccache, except for a precompiled header.
#
# clang's precompiled header contains the paths of its clone's files, so a cached one could be rejected.
# ccache hashes it for each source that uses it. Those objects are therefore not shared between clones.
# It is made without the files' dates: an update of a Debian package changes those, and seldom the headers.
set -eu
ccache=$1
shift
case " $* " in
  *" -emit-pch "*) exec "$@" -Xclang -fno-pch-timestamp ;;
esac
CCACHE_SLOPPINESS=pch_defines,time_macros exec "$ccache" "$@"
