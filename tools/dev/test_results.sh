# shellcheck shell=bash
# Counts the results and times the phases of one test run. Sourced by tests.sh.
# Results go to files, so that phases can run side by side in subshells.

begin_results() {
  mkdir -p build
  results=$(mktemp -d "$PWD/build/results.XXXXXX")
  touch "$results"/{counts,failures,phases,durations}
}

# count_junit REPORT [FOLDER]: see count_tests.py. A part of parts.txt also lists its skips, and fails a report without tests.
count_junit() {
  python3 tools/dev/count_tests.py "$@" |
    awk -v folder="$results" 'NR == 1 {print >>(folder "/counts"); next} NF {print >>(folder "/failures")}'
  if [ -n "${part:-}" ]; then
    grep -qs '<testcase' "$1" || count_failure "$part: a step ran no test"
    python3 -B tools/dev/skips.py "$@" >>"$results/failures"
  fi
  python3 -B tools/dev/durations.py read "$@" >>"$results/durations"
}

count_failure() {
  echo "0 1 0" >>"$results/counts"
  echo "failed: $*" >>"$results/failures"
}

# check COMMAND...: a command without tests of its own, such as a linter, counts as one test.
check() {
  if "$@"; then echo "1 0 0" >>"$results/counts"; else count_failure "$*"; fi
}

# phase NAME COMMAND...: runs the command, records when it began and how long it took, and returns its status.
phase() {
  local name=$1 began=$SECONDS status=0
  shift
  "$@" || status=$?
  local took=$((SECONDS - began))
  printf '%4d:%02d %4d:%02d  %s\n' $((began / 60)) $((began % 60)) $((took / 60)) $((took % 60)) "$name" |
    tee -a "$results/phases" >&2
  return $status
}

# The user and system time of this shell and of all descendants that were waited for. A subshell would see none of it.
print_cpu_time() {
  LC_ALL=C times >"$results/times"
  awk -F'[ms ]+' '{total += ($1 + $3) * 60 + $2 + $4} END {printf "%12d:%02d  CPU time\n", total / 60, total % 60}' \
    "$results/times"
}

# Prints the slowest tests, the phases, the failures and the counts. Fails if a test failed or none ran.
finish_results() {
  local passed failed skipped
  python3 -B tools/dev/durations.py slowest "$results/durations"
  if [ -s "$results/phases" ]; then
    echo "  began    took  phase (minutes:seconds)"
    sort -s -n -t: -k1,1 -k2,2 "$results/phases"
    printf '%12d:%02d  total\n' $((SECONDS / 60)) $((SECONDS % 60))
    print_cpu_time
  fi
  cat "$results/failures"
  read -r passed failed skipped < <(awk '{p += $1; f += $2; s += $3} END {print p + 0, f + 0, s + 0}' "$results/counts")
  rm -rf "$results"
  [ $((passed + failed + skipped)) -gt 0 ] || echo "no test has that name" >&2
  echo "$passed passed, $failed failed, $skipped skipped"
  [ $((passed + failed + skipped)) -gt 0 ] && [ "$failed" = 0 ]
}
