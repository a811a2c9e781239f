# shellcheck shell=bash disable=SC2154  # ./dev sets root, jobs and venv.
# The commands `test`, `nightly` and `sanitize` of ./dev, which sources this file. CONTRIBUTING.md describes the tiers.

# shellcheck source=tools/dev/test_results.sh
source tools/dev/test_results.sh
# shellcheck source=tools/dev/parts.sh
source tools/dev/parts.sh

# tests/conftest.py chooses the number of workers. Most Python tests wait more than they compute, so they can share a core.
# Fault and cluster tests run several servers against real timeouts, and get a core each.
side_by_side=(-n auto --dist worksteal)
two_per_core=("${side_by_side[@]}" --workers-per-core 2)
# A test that hangs fails with its name and stacks. The longest one takes about a minute.
smoke=(--smoke --timeout 900)
feature_folders=(s3 compat tables lifecycle sites identity console monitoring upgrade procedures)
guide_tests=(tests/deploy/test_guides_*.py)
production_tests=(s3 compat tables identity "${guide_tests[@]#tests/}")

run_unit_tests() {  # run_unit_tests PRESET [ctest arguments]
  local preset=$1 report=$results/ctest.xml cases=$root/build/$1/tests/reports
  shift
  rm -rf "$report" "$cases"
  # ctest counts an entry as one test. The cases are counted from the reports that the entries write.
  ctest --preset "$preset" -j "$jobs" --no-tests=ignore --output-junit "$report" "$@" || true
  if [ -f "$report" ]; then
    count_junit "$report" "$cases"
  elif [ "${1:-}" != -R ]; then
    count_failure "ctest wrote no report"
  fi
}

# The drives of failed tests are large, so the next run removes them. A folder's name is the id of the shell that uses it.
remove_old_drives() {
  local folder
  for folder in "$root"/build/pytest/*; do
    [ -d "/proc/${folder##*/}" ] || rm -rf --one-file-system "$folder" || true
  done
}

tested_firnd() { echo "${shipped:-$root/build/${tested_preset:-release}}/bin/firnd"; }

run_python_tests() {  # run_python_tests [pytest arguments]
  # Runs that overlap are in different shells, and so have different reports and drives.
  local report=$results/pytest-$BASHPID.xml drives=$root/build/pytest/$BASHPID status=0
  [[ -z ${part:-} && " $* " != *" --full "* ]] || ensure_packages full
  rm -f "$report"
  mkdir -p "$drives"
  (cd tests && FIRND=$(tested_firnd) "$venv/bin/python" -m pytest -q --junitxml="$report" \
    --basetemp="$drives" ${FIRN_TRACE_INPUTS:+-p trace_inputs} "$@") || status=$?
  [ "$status" != 5 ] || [ -n "${part:-}" ] || return 0  # No test has that name. In a part, that is a failure.
  [ ! -f "$report" ] || count_junit "$report"
  # An interrupted run may have reported no failed test.
  [ "$status" = 0 ] || grep -qsE '<(failure|error)' "$report" || count_failure "pytest $* (status $status)"
}

run_cases() {  # run_cases BINARY FILTER: without ctest's timeout
  local report=$results/cases.xml status=0
  rm -f "$report"
  "build/$unit_preset/tests/$1" --gtest_brief=1 --gtest_filter="$2" --gtest_output="xml:$report" || status=$?
  [ ! -f "$report" ] || count_junit "$report"
  [ "$status" = 0 ] || grep -qs '<failure' "$report" || count_failure "$1 $2 (status $status)"
}

# require NAME COMMAND...: a phase that later ones need. Its failure ends the run.
require() {
  phase "$@" && return 0
  count_failure "$1"
  finish_results
  exit 1
}

build_programs() {
  flock build/.lock cmake --preset release -DFIRN_TESTS=ON >&2 &&
    "$tools_venv/bin/python" tools/dev/unity_names.py build/release &&
    build_preset release firnd firn firn-table-worker
}

quick_checks() {
  local status=0
  "$tools_venv/bin/python" tools/dev/tidy.py --layout-only || status=1
  "$tools_venv/bin/python" tools/dev/lint.py --quick || status=1
  return $status
}

prepare_tools() {
  begin_results
  remove_old_drives
  require "Debian packages" ensure_packages build test
  require "formatter and linters" ensure_tools
}

build_for_python_tests() {
  phase "Python packages (beside the build)" ensure_venv "$venv" tests/requirements.txt &
  local python_packages=$!
  require "build firnd and firn" build_programs
  wait $python_packages || require "Python packages, again" ensure_venv "$venv" tests/requirements.txt
}

prepare_programs() {
  prepare_tools
  build_for_python_tests
}

prepare_tests() {
  prepare_programs
  require "build unit tests" build_preset release
}

# compile_checks [tidy arguments]: at the lowest priority, so that the Python tests beside it keep their timing.
compile_checks() {
  renice --priority 19 --pid $BASHPID >/dev/null
  phase "build unit tests (in the background)" check build_preset release
  phase "layers (in the background)" check build_preset release firn_layers
  phase "lint (in the background)" check cmd_tidy "$@"
}

# join_background PID LOG: waits for a background job, and prints its log without the build's progress lines.
join_background() {
  say "waiting for the job that writes $2, whose last line is: $(tail -n 1 "$2")"
  wait "$1" || count_failure "$2"
  grep -v '^\[[0-9]*/[0-9]*\]' "$2" >&2 || true
}

test_default() {
  prepare_tools
  require "layout, format, ruff, mypy, shellcheck" quick_checks
  build_for_python_tests
  # clang-tidy takes 20 CPU minutes for all sources; `./dev test full` does that.
  compile_checks --commits 25 >build/compile-checks.log 2>&1 &
  local checks=$!
  phase "S3, clients and tables" run_python_tests "${two_per_core[@]}" "${smoke[@]}" -m "not engines" "${feature_folders[@]}"
  # The unit tests and the package need the finished build. This waits for its lock; the job above reports a failure.
  phase "wait for the build" build_preset release all firn_layers || true
  # The longest unit tests mostly wait for timeouts, so one more runs than there are cores.
  jobs=$((jobs + 1)) phase "unit tests and simulation (in the background)" run_unit_tests release -LE slow \
    >build/unit-tests.log 2>&1 &
  local unit_tests=$!
  # One worker, because each would start four nodes and collect the tests.
  phase "production profile" run_python_tests "${smoke[@]}" --production -m "not engines" s3 identity tables
  phase "package and deployment" run_python_tests "${side_by_side[@]}" "${smoke[@]}" -m "not engines" deploy
  phase "smoke tests: faults and cluster" run_python_tests "${side_by_side[@]}" "${smoke[@]}" -m "not engines" fault cluster
  join_background $unit_tests build/unit-tests.log
  join_background $checks build/compile-checks.log
}

sanitize() {  # sanitize PRESET [NAME]
  local targets=(tests/all)
  # The test preset selects the same modules.
  [ "$1" != tsan ] || targets=(base_tests volume_tests metadata_tests metadata_raft_parts_test firnd)
  if ensure_packages fuzz && build_preset "$1" "${targets[@]}"; then
    run_unit_tests "$1" ${2:+-R "$2"}
    if [ "$1" = tsan ]; then
      ensure_venv "$venv" tests/requirements.txt
      check build_preset release firn-table-worker
      TSAN_OPTIONS=suppressions=$root/tests/unit/tsan-suppressions.txt tested_preset=tsan \
        run_python_tests ${2:+-k "$2"} cluster/test_many_threads.py
    fi
  else
    count_failure "build $1"
  fi
}

# test_dist [pytest arguments]: one process, because its tests share the files of one ./dev dist.
test_dist() {
  require "Debian packages for a release" ensure_packages package dist dist-test
  if [ "$(dpkg --print-architecture)" = amd64 ] && [ -z "${FIRN_DIST_ARM64:-}" ]; then
    phase "cross-build for arm64" check build_arm64
  fi
  [ -n "${FIRN_DIST:-}" ] || require "build with the locked libraries" build_locked
  phase "tarball, wheel and image" run_python_tests "$@" dist
}

# test_production [pytest arguments]: an argument that is a path in tests/ replaces the usual folders.
test_production() {
  local argument previous='' paths=("${production_tests[@]}") selection=(-m "not engines" "${side_by_side[@]}")
  for argument; do
    [ "$argument" != --engines ] || selection=()
    [[ $previous == -[km] || ! -e tests/${argument%%::*} ]] || paths=()
    previous=$argument
  done
  run_python_tests --production "${selection[@]}" "$@" "${paths[@]}"
}

cmd_test() {  # test [TIER | NAME [options of tests/conftest.py, such as --full and --seed]]
  local name=${1:-}
  [ $# -eq 0 ] || shift
  case $name in
    "") test_default ;;
    full) run_tier full ;;
    engines) prepare_programs && phase "$name" run_python_tests --engines -m engines "$@" ;;
    production) prepare_programs && phase "$name" test_production "$@" ;;
    faults) prepare_programs && phase "$name" run_python_tests --full "$@" -m "not engines" fault cluster lifecycle sites identity console monitoring procedures s3/test_limits.py ;;
    dist) prepare_programs && test_dist "$@" ;;
    optimized)
      prepare_programs
      require "optimized build" build_optimized
      tested_preset=optimized phase "$name" run_python_tests "${side_by_side[@]}" "${smoke[@]}" -m "not engines" "$@" \
        "${feature_folders[@]}" fault cluster
      ;;
    kubernetes) prepare_programs && phase "$name" run_python_tests "$@" kubernetes ;;
    *)
      prepare_tests
      run_unit_tests release -R "$name"
      run_python_tests -k "${name//[-\/]/_}" -m "not engines" "$@"
      ;;
  esac
  finish_results
}

# The long form of every test that has one. Takes hours, and continues after a failure.
cmd_nightly() {
  run_tier nightly
  finish_results
}

# sanitize [asan|tsan] [NAME]: the unit tests and the simulation, or those whose name contains NAME, under a sanitizer.
cmd_sanitize() {
  local preset=${1:-asan}
  [[ $preset == [at]san ]] || die "no sanitizer '$preset': asan, tsan"
  begin_results
  ensure_packages build test
  sanitize "$preset" "${2:-}"
  finish_results
}
