# shellcheck shell=bash disable=SC2154  # ./dev sets root, jobs and venv.
# The commands `test`, `nightly` and `sanitize` of ./dev, which sources this file. CONTRIBUTING.md describes the tiers.

# shellcheck source=tools/dev/test_results.sh
source tools/dev/test_results.sh

side_by_side=(-n auto --dist worksteal)  # Most Python tests wait more than they compute.

run_unit_tests() {  # run_unit_tests PRESET [ctest arguments]
  local preset=$1 report=$root/build/ctest.xml cases=$root/build/unit-cases
  shift
  rm -rf "$report" "$cases"
  # ctest counts a binary as one test. The cases are counted from the reports that the binaries write.
  GTEST_OUTPUT=xml:$cases/ ctest --preset "$preset" -j "$jobs" --no-tests=ignore --output-junit "$report" "$@" || true
  if [ -f "$report" ]; then
    count_junit "$report" "$cases"
  elif [ $# -eq 0 ]; then
    count_failure "ctest wrote no report"
  fi
}

run_python_tests() {  # run_python_tests [pytest arguments]
  local report=$root/build/pytest.xml status=0
  rm -f "$report"
  # The drives of failed tests are large, so the next run removes them.
  (cd tests && FIRND=$root/build/release/bin/firnd "$venv/bin/python" -m pytest -q --junitxml="$report" \
    --basetemp="$root/build/pytest" "$@") || status=$?
  [ "$status" != 5 ] || return 0  # No test has that name.
  [ ! -f "$report" ] || count_junit "$report"
  # An interrupted run may have reported no failed test.
  [ "$status" = 0 ] || grep -qsE '<(failure|error)' "$report" || count_failure "pytest $* (status $status)"
}

run_cases() {  # run_cases BINARY FILTER: without ctest's timeout
  local report=$root/build/cases.xml
  rm -f "$report"
  "build/release/tests/$1" --gtest_brief=1 --gtest_filter="$2" --gtest_output="xml:$report" || true
  count_junit "$report"
}

# require NAME COMMAND...: a phase that later ones need. Its failure ends the run.
require() {
  phase "$@" && return 0
  count_failure "$1"
  finish_results
  exit 1
}

build_programs() { cmake --preset release -DFIRN_TESTS=ON >&2 && build_preset release firnd firn firn-table-worker; }

prepare_programs() {
  begin_results
  require "Debian packages" ensure_packages build test
  phase "Python packages (beside the build)" ensure_venv "$venv" tests/requirements.txt &
  local python_packages=$!
  require "build firnd and firn" build_programs
  wait $python_packages || require "Python packages, again" ensure_venv "$venv" tests/requirements.txt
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

test_default() {
  prepare_programs
  # clang-tidy takes half an hour for all sources; `./dev test full` does that.
  compile_checks --commits 25 >build/compile-checks.log 2>&1 &
  local checks=$!
  phase "S3, clients and tables" run_python_tests "${side_by_side[@]}" -m "not engines" s3 compat tables lifecycle sites identity console monitoring upgrade
  phase "smoke tests: faults, cluster, Spark" run_python_tests "${side_by_side[@]}" --smoke --engines engines fault cluster
  wait $checks || count_failure "build/compile-checks.log"
  grep -v '^\[[0-9]*/[0-9]*\]' build/compile-checks.log >&2
  phase "package and deployment" run_python_tests "${side_by_side[@]}" -m "not engines" deploy
  phase "unit tests and simulation" run_unit_tests release
}

sanitize() {  # sanitize PRESET [NAME]
  local targets=(tests/all)
  # The test preset selects the same modules.
  [ "$1" != tsan ] || targets=(tests/unit/{base,erasure,volume,metadata}/all)
  if ensure_packages fuzz && build_preset "$1" "${targets[@]}"; then
    run_unit_tests "$1" ${2:+-R "$2"}
  else
    count_failure "build $1"
  fi
}

test_full() {
  prepare_programs
  phase "build the previous release" check "$root/dev" earlier
  phase "upgrade and back" run_python_tests upgrade
  phase "all faults and cluster tests" run_python_tests "${side_by_side[@]}" fault cluster
  phase "all engines, Helm" run_python_tests --engines -m engines
  phase "each public header alone" check build_preset release all_verify_interface_header_sets
  phase "lint of all sources" check cmd_tidy
  phase "AddressSanitizer, UndefinedBehaviorSanitizer" sanitize asan
  phase "ThreadSanitizer" sanitize tsan
}

cmd_test() {  # test [TIER | NAME [options of tests/conftest.py, such as --full and --seed]]
  local name=${1:-}
  [ $# -eq 0 ] || shift
  case $name in
    "") test_default ;;
    full) test_full ;;
    engines) prepare_programs && phase "$name" run_python_tests --engines -m engines "$@" ;;
    faults) prepare_programs && phase "$name" run_python_tests --full "$@" -m "not engines" fault cluster lifecycle sites identity console monitoring s3/test_limits.py ;;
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
  prepare_tests
  # Each night has its own seeds. A failure names its seed.
  local day=$(($(date +%s) / 86400))
  FIRN_MODEL_SEEDS=2500 phase "metadata model" run_cases metadata_apply_test 'Apply.AgreesWithItsReferenceOnRandomCommands'
  FIRN_SIMULATION_SEED=$((day * 20000)) FIRN_SIMULATION_SEEDS=20000 FIRN_SIMULATION_GROWING_SEEDS=300 \
    FIRN_SIMULATION_RESTORE_SEEDS=50 phase "simulation" run_cases simulation_test '*UnderFaults:*Grows*:*Zones*:Restore.*'
  FIRN_POLICY_CASES=1000000 phase "policy model" run_cases policy_test '*'
  phase "table model, streaming" run_python_tests --full tables/test_model.py tables/test_streaming.py
  phase "lifecycle, tiers, events" run_python_tests --full --engines lifecycle
  phase "sites, replication, import" run_python_tests --full --engines sites
  phase "identity and encryption" run_python_tests --full --engines identity
  phase "console and monitoring" run_python_tests --full --engines console monitoring
  phase "build the previous release" check "$root/dev" earlier
  phase "alerts on their faults" run_python_tests --full -m faults monitoring
  phase "long faults, Kubernetes" run_python_tests --full upgrade fault cluster kubernetes s3/test_limits.py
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
