#!/bin/sh
# compile_cached.sh CCACHE COMPILER ARGUMENT...: compiles through ccache, except for a precompiled header.
#
# clang's precompiled header contains the paths of its clone's files, so a cached one could be rejected.
# ccache identifies it by the file NAME.sum instead, so that clones share the objects that use it.
# It is made without the files' dates: an update of a Debian package changes those, and seldom the headers.
set -eu
ccache=$1
shift

compile() {
  for argument; do
    shift
    case $argument in
      */cmake_pch.hxx) argument=${argument#"$PWD"/} ;;  # ccache would hash this path as it is.
    esac
    set -- "$@" "$argument"
  done
  CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_PCH_EXTSUM=1 exec "$ccache" "$@"
}

precompile() {
  previous=
  for argument; do
    case $previous in
      -o) sum=$argument.sum ;;
      -MF) dependencies=$argument ;;
    esac
    previous=$argument
  done
  rm -f "$sum"  # Without this file, ccache hashes the precompiled header itself.
  "$@" -Xclang -fno-pch-timestamp
  # The sum covers the command and the text of every header, without the clone's path.
  text=$(echo "$*" && sed '1s/^[^:]*://; s/\\$//' "$dependencies" | xargs cat) || return 0
  text=$(printf '%s\n' "$text" | sed "s|$CCACHE_BASEDIR||g") || return 0
  printf '%s\n' "$text" | sha256sum >"$sum"
}

case " $* " in
  *" -emit-pch "*) precompile "$@" ;;
  *) compile "$@" ;;
esac
