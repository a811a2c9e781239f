# shellcheck shell=bash
# The toolchains that Debian 12 has only in older versions. Sourced by ./dev.
# A toolchain on PATH is used if it is new enough. Otherwise it is installed from conda-forge into the user's cache.

toolchain_cache=${XDG_CACHE_HOME:-$HOME/.cache}/firn/toolchains
rattler_requirement=py-rattler==0.30.2
declare -A ready_toolchains=()

# The columns: sets as in deploy/packages.txt, conda-forge package, minimum version, programs to put on PATH, and a
# command that prints the version. Scripts also run on a later Python, but virtual environments need that exact one.
toolchain_table() {
  local python
  python=$(<.python-version)
  cat <<EOF
build                cmake    4.4      cmake,cpack,ctest                               cmake --version
build                rust     1.100    cargo,cargo-clippy,clippy-driver,rustc,rustdoc  cargo --version
build                nodejs   26       node,npm,npx                                    node --version
build,python         python   $python  python3,python$python                           python3 --version
venv                 python   $python  python3,python$python                           python$python -c 'import ensurepip, sys; print(sys.version)'
test,training,bench  go       1.27     go,gofmt                                        go version
test                 openjdk  25       java,javac,keytool                              java --version
test                 maven    3.10     mvn                                             mvn --batch-mode --version
EOF
}

# has_version MINIMUM COMMAND: whether the first version number that the command prints is at least the minimum.
has_version() {
  local printed
  printed=$(eval "$2" 2>/dev/null </dev/null) && [[ $printed =~ [0-9]+(\.[0-9]+)* ]] &&
    printf '%s\n' "$1" "${BASH_REMATCH[0]}" | sort --version-sort --check=quiet
}

# conda_install SPEC PREFIX. Debian 12 has no conda client, so without micromamba this uses conda's rattler library.
conda_install() {
  if command -v micromamba >/dev/null; then
    micromamba create --yes --quiet --root-prefix "$toolchain_cache/micromamba" --prefix "$2" \
      --override-channels --channel conda-forge "$1"
    return
  fi
  # The system's Python, because python3 may be a pyenv shim for the version that is missing.
  local library=$toolchain_cache/${rattler_requirement/==/-}
  if [ ! -d "$library" ]; then
    ensure_debian_packages rattler && rm -rf "$library.new" &&
      /usr/bin/python3 -m pip install --quiet --disable-pip-version-check --retries 5 --only-binary :all: \
        --root-user-action ignore --target "$library.new" "$rattler_requirement" && mv "$library.new" "$library" || return 1
  fi
  PYTHONPATH=$library /usr/bin/python3 -B tools/dev/conda_install.py "$1" "$2"
}

# install_toolchain SPEC PREFIX PROGRAMS: PREFIX/programs appears last, and marks a complete installation.
# PREFIX/bin stays off PATH. It has the programs of all dependencies, and CMake would find their libraries through it.
install_toolchain() {
  local program
  [ ! -d "$2/programs" ] || return 0
  say "installing $1 from conda-forge into $2"
  rm -rf "$2" && conda_install "$1" "$2" && mkdir "$2/programs.new" || return 1
  for program in ${3//,/ }; do ln -s "$2/bin/$program" "$2/programs.new" || return 1; done
  mv "$2/programs.new" "$2/programs"
}

# ensure_toolchain PACKAGE MINIMUM PROGRAMS COMMAND: a row of the table.
ensure_toolchain() {
  has_version "$2" "$4" && return 0
  local prefix=$toolchain_cache/$1-$2
  mkdir -p "$toolchain_cache"
  if (flock 9 && install_toolchain "$1=$2" "$prefix" "$3") 9>"$toolchain_cache/lock" </dev/null >&2; then
    export PATH=$prefix/programs:$PATH
    has_version "$2" "$4" && return 0
    say "dev: \`$4\` fails with the $1 in $prefix. Remove that directory to install it again."
  else
    say "dev: $1 $2 is not on PATH, and its installation from conda-forge failed. Install it, and put it on PATH."
  fi
  return 1
}

# ensure_toolchains SET...: changes PATH, so a call in a subshell does not affect the caller.
ensure_toolchains() {
  local table sets package minimum programs probe set
  table=$(toolchain_table) || return 1
  while read -r sets package minimum programs probe; do
    for set; do
      [[ ,$sets, == *,$set,* && -z ${ready_toolchains[$probe]:-} ]] || continue
      ensure_toolchain "$package" "$minimum" "$programs" "$probe" || return 1
      ready_toolchains[$probe]=yes
    done
  done <<<"$table"
}
