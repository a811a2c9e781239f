# shellcheck shell=bash disable=SC2154  # ./dev and tests.sh set the variables that are not set here.
# The parts that parts.txt lists, and the commands `part`, `soak` and `release-check` of ./dev. Sourced by tests.sh.

part=     # The name of the part that is running.
shipped=  # The unpacked tarball. Without it, the parts test the source build.
brief=    # Set for a small sample of each part.
shard=1 shards=1
unit_preset=release
declare -A prepared=()

# amount USUAL BRIEF
amount() { if [ -n "$brief" ]; then echo "$2"; else echo "$1"; fi; }

# Each day has its own seeds. A failure names its seed.
today() { echo $(($(date +%s) / 86400)); }

need_source() { ensure_venv "$venv" tests/requirements.txt && build_programs; }

need_programs() {
  if [ -n "$shipped" ]; then ensure_venv "$venv" tests/requirements.txt; else prepare source; fi
}

need_arm64() { :; }  # release_check.py names the folder in FIRN_DIST_ARM64.

need_earlier() {
  local release
  for release in 0.4.0 0.3.0 0.2.0 0.1.0; do "$root/dev" earlier $release || return 1; done
}

need_suite() {
  [ -d "${S3_TESTS_CHECKOUT:-}/s3tests" ] && [ -x "${S3_TESTS_PYTHON:-}" ] && return 0
  say "Set S3_TESTS_CHECKOUT to a checkout of ceph/s3-tests, and S3_TESTS_PYTHON to the path of an interpreter that has"
  say "its requirements. tests/conformance/README.md names the commit."
  return 1
}

# prepare NEED: at most once in a run, also if it fails.
prepare() {
  if [ -z "${prepared[$1]:-}" ]; then
    if phase "prepare: $1" "need_$1"; then prepared[$1]=yes; else prepared[$1]=no; fi
  fi
  [ "${prepared[$1]}" = yes ]
}

# build_units [TARGETS]: against the libraries of the programs under test.
build_units() {
  if [ "$unit_preset" = locked ]; then
    build_locked "${@:-all}" && return 0
  else
    prepare source && build_preset release "$@" && return 0
  fi
  count_failure "build unit tests"
  return 1
}

# python_shard [pytest arguments]: this shard's share of the tests.
python_shard() { run_python_tests --shard "$shard/$shards" ${brief:+--sample 3} "$@"; }

# short_form [pytest arguments]: without the tests that the parts `upgrade`, `engines` and `whole-tree` run.
short_form() { python_shard -m "not upgrade and not engines and not whole_tree" "$@"; }

# long_form [pytest arguments]: the tests that have a long form. Other parts run the rest.
# One long test can take most of an hour, so a brief run takes the short forms.
long_form() {
  local selection=(--full -m long)
  [ -z "$brief" ] || selection=(-m "not upgrade")
  python_shard --engines "${selection[@]}" "$@"
}

part_files() { check "$root/dev" dist ${CHART_IMAGE:+--chart-image "$CHART_IMAGE"}; }
part_files-arm64() { check "$root/dev" dist --arch arm64; }

part_whole-tree() { python_shard "${side_by_side[@]}" -m whole_tree; }
part_features() { short_form "${two_per_core[@]}" "${smoke[@]}" "${feature_folders[@]}"; }
part_faults() { short_form "${side_by_side[@]}" fault; }
part_cluster() { short_form "${side_by_side[@]}" cluster; }
part_slow() { short_form "${side_by_side[@]}" --slow "${feature_folders[@]}" deploy; }
part_engines() { python_shard --whole-files --engines -m "engines and not upgrade"; }
part_production() { short_form "${side_by_side[@]}" --production "${production_tests[@]}"; }
part_kubernetes() { long_form -m "" --whole-files kubernetes; }

part_production-engines() {
  python_shard --whole-files --engines --production -m "engines and not upgrade" engines "${production_tests[@]}"
}

part_deploy() {
  # This test needs Docker. test_examples.py checks the same file with conda-forge's Compose, in the part `engines`.
  short_form "${side_by_side[@]}" "${smoke[@]}" --deselect deploy/test_docker.py::test_docker_compose_understands_it deploy
}

part_dist() {
  [ -z "$shipped" ] || local -x FIRN_DIST=$RELEASE_FILES
  test_dist ${brief:+--sample 3}
}

part_upgrade() {
  # This test reads debug information, which the programs of a release do not have.
  local unstripped=upgrade/test_encoded_types.py
  python_shard --engines -m upgrade --deselect $unstripped
  [ "$shard" != 1 ] || shipped='' run_python_tests $unstripped
}

part_unit() {
  if [ -n "$brief" ]; then
    build_units base_tests && run_unit_tests "$unit_preset" -R '^base_'
  else
    build_units && run_unit_tests "$unit_preset" -LE slow
  fi
}

part_simulation() {
  build_units simulation_test && FIRN_SIMULATION_SEEDS=$(amount 400 3) run_cases simulation_test '*UnderFaults'
}

part_bench-harness() { build_units ${brief:+base_tests} && run_unit_tests "$unit_preset" -L slow; }
part_sources-alone() { check build_preset alone "$(amount all firn_erasure)" "$(amount firn_layers erasure_links)"; }
part_headers-alone() { check build_preset alone "$(amount all firn_erasure)_verify_interface_header_sets"; }
part_lint() { check cmd_tidy ${brief:+--commits 1}; }

sanitizer_part() {
  if [ -z "$brief" ]; then
    sanitize "$1"
  elif ensure_packages fuzz && build_preset "$1" base_tests; then
    run_unit_tests "$1" -R '^base_'
  else
    count_failure "build $1"
  fi
}
part_asan() { sanitizer_part asan; }
part_tsan() { sanitizer_part tsan; }
part_fuzz() { check "$root/dev" fuzz "$(amount 30 3)" ${brief:+http_head xml_body}; }

part_s3-tests() {
  local output=$results/s3-tests
  FIRND=$(tested_firnd) "$venv/bin/python" tests/conformance/s3_tests.py "$S3_TESTS_CHECKOUT" "$S3_TESTS_PYTHON" \
    ${brief:+--groups range} | tee "$output" || count_failure "ceph/s3-tests"
  # The runner compares only the tests that ran with its lists, so a group that ran none must fail here.
  awk '/[0-9] passed +[0-9]+ failed +[0-9]+ skipped +[0-9]+ excluded$/ {groups++; passed += $(NF - 7); empty += !$(NF - 7)}
       END {print passed + 0, 0, 0; exit !groups || empty}' "$output" >>"$results/counts" ||
    count_failure "a group of ceph/s3-tests has no passed test"
}

part_long-models() {
  build_units metadata_tests feature_tests || return 0
  FIRN_MODEL_SEEDS=$(amount 2500 3) run_cases metadata_tests 'Apply.AgreesWithItsReferenceOnRandomCommands'
  FIRN_POLICY_CASES=$(amount 1000000 20000) run_cases feature_tests 'RandomPolicies.*'
}

part_long-simulation() {
  local seeds=$((20000 / shards)) growing=$((300 / shards))
  build_units simulation_test || return 0
  FIRN_SIMULATION_SEED=$(($(today) * 20000 + (shard - 1) * seeds)) FIRN_SIMULATION_SEEDS=$(amount $seeds 3) \
    FIRN_SIMULATION_GROWING_SEEDS=$(amount $growing 1) run_cases simulation_test '*UnderFaults:*Grows*:*Zones*'
}

part_long-restore() {
  build_units simulation_test && FIRN_SIMULATION_RESTORE_SEEDS=$(amount 50 1) run_cases simulation_test 'Restore.*'
}

part_long-procedures() {
  local day
  day=$(today)
  FIRN_PROCEDURE_SEEDS=${day}00-${day}99 FIRN_PROCEDURE_CLUSTER_SEEDS=${day}00-${day}19 \
    long_form -m "" "${two_per_core[@]}" procedures
}

# Each shard runs both tests with a share of their steps.
part_long-table-model() {
  local divisor=$shards
  shard=1 shards=1 long_form --divide-steps "$divisor" tables/test_model.py tables/test_twin.py
}

part_long-objects() { long_form --deselect tables/test_model.py --deselect tables/test_twin.py s3 compat tables engines; }
part_long-lifecycle() { long_form lifecycle; }
part_long-sites() { long_form sites; }
part_long-identity() { long_form identity; }
part_long-console() { long_form console monitoring; }
part_long-faults() { long_form fault; }
part_long-cluster() { long_form cluster; }

# run_part NAME: counts a failure instead of returning it.
run_part() {
  local part=$1 needs need
  needs=$(awk -v name="$part" '/^[a-z]/ && $1 == name {print $6}' tools/dev/parts.txt)
  [ -n "$needs" ] || die "tools/dev/parts.txt has no part '$part'"
  for need in ${needs//[,-]/ }; do
    prepare "$need" || { count_failure "$part needs: $need" && return 0; }
  done
  phase "$part" "part_$part" || count_failure "$part"
}

run_tier() {
  local names name
  mapfile -t names < <(awk -v tier="$1" '/^[a-z]/ && $3 == tier {print $1}' tools/dev/parts.txt)
  prepare_tools
  for name in "${names[@]}"; do run_part "$name"; done
}

# part NAME [--shard I/N] [--brief] [--locked] [--programs DIR]: runs one part, and records nothing.
# --locked builds the unit tests against the libraries of a release. DIR is an unpacked tarball, and the variable
# RELEASE_FILES names the folder of that release.
cmd_part() {
  [ $# -gt 0 ] || die "name a part of tools/dev/parts.txt"
  local name=$1
  shift
  while [ $# -gt 0 ]; do
    case $1 in
      --shard) shard=${2%/*} shards=${2#*/} && shift ;;
      --brief) brief=yes ;;
      --locked) unit_preset=locked ;;
      --programs) shipped=$(realpath "$2") && shift ;;
      *) die "no option '$1': --shard I/N, --brief, --locked, --programs DIR" ;;
    esac
    shift
  done
  prepare_tools
  run_part "$name"
  finish_results
}

cmd_release-check() {
  ensure_packages python
  exec python3 -B tools/dev/release_check.py "$@"
}

cmd_soak() {
  ensure_packages python
  exec python3 -B tools/dev/soak.py "$@"
}
