# shellcheck shell=bash
# Shared by the scripts in this folder, which declare their steps and then call `run_steps "$@"`.
#
#   SCRIPT            runs every step, and continues after one that fails
#   SCRIPT STEP…      runs only these; each step installs and builds what it needs
#   SCRIPT --list     lists the steps
#
# In a step that calls `run_tests`, SHARD=2/3 runs a part of the files, and FOLDERS='storage/ policy/'
# runs those whose paths contain one of these words. TOOLS_DIR keeps the installed programs for the
# next run. RESUME_DIR records the files that pass, and the next run of the same sources skips them.
# A run ends with its ten costliest test files, and the time of each step.
# The last line is "N passed, N failed", which counts tests and steps.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/programs.sh
# The tests always run as in CI, because their programs are installed.
export CI=true DEBIAN_FRONTEND=noninteractive npm_config_update_notifier=false
exec </dev/null

logs=$(mktemp -d)
scratch_tools=$(mktemp -d)
trap 'rm -rf "$logs" "$scratch_tools"' EXIT
trap 'exit 130' INT
# Readable by all, because PostgreSQL runs as another user.
chmod 755 "$scratch_tools"
tools=$(realpath -m "${TOOLS_DIR:-$scratch_tools}")
mkdir -p "$tools/bin"
touch "$logs/failures" "$logs/costs"
PATH="$tools/bin:$PATH:/usr/sbin"
export logs tools

names=()
declare -A limits commands runs_tests
passed=0
failed=0
outcomes=()

# step NAME SECONDS COMMAND: declares a step. The limit only ends a hang.
step() {
  names+=("$1")
  limits[$1]=$2
  commands[$1]=$3
}

# test_step NAME SECONDS COMMAND: declares a step that must print the test runner's counts.
test_step() {
  step "$@"
  runs_tests[$1]=yes
}

# optional_test_step NAME SECONDS COMMAND: declares an unlisted test step, which runs only by name.
optional_test_step() {
  test_step "$@"
  unset 'names[-1]'
}

# Adds the counts in the last step's output, and fails if no test passed.
count_tests() {
  local passes failures
  sed -n '/^Failure in .*:$/,/^tests: /p' "$logs/last" >>"$logs/failures"
  read -r passes failures < <(awk '/^tests: [0-9]+ passed/ { passes += $2; failures += $4 }
    END { print passes + 0, failures + 0 }' "$logs/last")
  passed=$((passed + passes))
  failed=$((failed + failures))
  [ "$passes" -gt 0 ]
}

run_step() {
  local name=$1 started=$SECONDS status=0 outcome=ok
  printf '\n== %s\n' "$name"
  {
    echo "$BASHPID" >"$logs/pid"
    # Each step has its own record, because steps run the same files as other users or under load.
    [ -z "${RESUME_DIR:-}" ] || RESUME_DIR=$(realpath -m "$RESUME_DIR/$name")
    exec timeout --kill-after=10 "${limits[$name]}" \
      bash -euo pipefail -c "$(declare -f); ${commands[$name]}"
  } 2>&1 | {
    # `timeout` starts a process group of its own, which Ctrl-C does not reach.
    trap 'kill "$(<"$logs/pid")"; cat' INT
    tee "$logs/last"
  } || status=$?
  awk -v step="$name" '/^(ok|FAILED) +[0-9]+ +[0-9.]+ +[0-9.]+ +[^ ]+\.test\.js$/ {
    printf "%8s%8s  %s (%s)\n", $3, $4, $5, step }' "$logs/last" >>"$logs/costs"
  if [ -n "${runs_tests[$name]:-}" ] && ! count_tests && [ "$status" -eq 0 ]; then
    echo 'The test runner counted no test.'
    status=1
  fi
  if [ "$status" -eq 0 ]; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    outcome="FAILED with status $status"
  fi
  outcomes+=("$name: $outcome ($((SECONDS - started)) s)")
  printf -- '-- %s\n' "${outcomes[-1]}"
}

# Repeats the failures at the end of the log, which is the part that people read.
repeat_failures() {
  printf '\n== the failed tests\n'
  awk '/^To repeat: / || NR <= 300 { print substr($0, 1, 1000) }' "$logs/failures"
}

list_costliest_files() {
  printf '\n== the costliest files\n%8s%8s  %s\n' 'CPU s' 'wall s' file
  LC_ALL=C sort --reverse --numeric-sort "$logs/costs" | sed -n 1,10p
}

run_steps() {
  local name
  if [ "${1:-}" = --list ]; then
    printf '%s\n' "${names[@]}"
    return
  fi
  [ $# -gt 0 ] || set -- "${names[@]}"
  for name in "$@"; do
    [ -z "$name" ] || [ -z "${commands[$name]:-}" ] || continue
    echo "There is no step $name. The steps are: ${names[*]}" >&2
    exit 2
  done
  for name in "$@"; do run_step "$name"; done
  [ ! -s "$logs/costs" ] || list_costliest_files
  [ ! -s "$logs/failures" ] || repeat_failures
  printf '%s\n' '' "${outcomes[@]}" "in all: $SECONDS s" "$passed passed, $failed failed"
  [ "$failed" -eq 0 ]
}

# build [--all]: installs the packages if they are missing, and builds what has changed, once per run.
build() {
  [ ! -e "$logs/built${1:-}" ] || return 0
  [ -d node_modules ] || npm ci
  npm run --silent build -- "$@"
  touch "$logs/built" "$logs/built${1:-}"
}

has_no_install_warnings() {
  ! grep -aE 'EBADENGINE|allow-scripts|ERESOLVE' "$1"
}

# `npm ci`, then the quick and the slow files. They run on a copy of the sources, as an ordinary
# user and in a path with a space.
test_as_newcomer() (
  local home
  home=$(mktemp -d "$tools/new user.XXXXXX")
  trap 'rm -rf "$home"' EXIT
  mkdir "$home/halos"
  git ls-files -z | tar --create --null --files-from=- | tar --extract --directory="$home/halos"
  cd "$home/halos"
  # As the caller, whose npm configuration names the registry.
  npm ci 2>&1 | tee "$logs/install"
  has_no_install_warnings "$logs/install"
  local as_user=()
  if [ "$(id -u)" -eq 0 ]; then
    [ -z "${RESUME_DIR:-}" ] || install --directory --owner=nobody "$RESUME_DIR"
    chown -R nobody: "$home"
    as_user=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
  fi
  HOME=$home "${as_user[@]}" npm test -- --basic ${RESUME_DIR:+"--resume=$RESUME_DIR"}
)

# run_tests ARGUMENT…: the test runner, with SHARD, FOLDERS and RESUME_DIR.
run_tests() {
  local folders
  read -ra folders <<<"${FOLDERS:-}"
  node dist/test/run.js "$@" --shard="${SHARD:-1/1}" ${RESUME_DIR:+"--resume=$RESUME_DIR"} "${folders[@]}"
}

# Installing mostly uses the network and one core, so the build runs meanwhile.
prepare_system_tests() {
  build --all &
  local building=$!
  install_system_test_programs
  wait "$building"
}

# system_tests ARGUMENT…: the test runner, with the programs of the system tests.
system_tests() {
  prepare_system_tests
  run_tests "$@"
}
