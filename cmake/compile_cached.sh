#!/bin/sh
# compile_cached.sh CCACHE COMPILER ARGUMENT...: all clones and build directories share their objects through ccache.
#
# clang's precompiled header contains the absolute paths of its clone. It is therefore never cached, and ccache hashes
# a constant file in its place. That loses nothing: ccache also hashes the flags, and each header that went into it.
set -eu
ccache=$1
shift
case " $* " in
  *" -emit-pch "*)
    previous=
    for word; do
      if [ "$previous" = -o ]; then echo "see cmake/compile_cached.sh" >"$word.sum"; fi
      previous=$word
    done
    exec "$@"
    ;;
esac
# ccache does not make the path after `-Xclang -include` relative. It hashes that file's contents in any case.
for word; do
  case $word in /*/cmake_pch.hxx) export CCACHE_IGNOREOPTIONS="$word" ;; esac
done
CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1 CCACHE_NOHASHDIR=1 exec "$ccache" "$@"
