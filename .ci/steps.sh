# shellcheck shell=bash
# Shared by .ci/run and .ci/long: steps, their counts, and the installation of programs.
set -euo pipefail
cd "$(dirname "$0")/.."
# Whether the caller is a CI system. The tests always run as in CI, because their programs are installed.
caller_is_ci=${CI:-}
export CI=true DEBIAN_FRONTEND=noninteractive npm_config_update_notifier=false
exec </dev/null

passed=0
failed=0
failures=()
skipped=()
logs=$(mktemp -d)
# Readable by all, because PostgreSQL runs as another user.
tools=$(mktemp -d)
chmod 755 "$tools"
trap 'rm -rf "$logs" "$tools"' EXIT

pass() { passed=$((passed + 1)); }
fail() { failed=$((failed + 1)); failures+=("$1"); }

# step SECONDS NAME COMMAND…: one step, counted as one check; its output goes to $logs/last too.
step() {
  local seconds=$1 name=$2 started=$SECONDS status=0
  shift 2
  printf '\n== %s\n' "$name"
  timeout --kill-after=10 "$seconds" "$@" 2>&1 | tee "$logs/last" || status=$?
  if [ "$status" -eq 0 ]; then
    pass
    printf -- '-- ok: %s (%s s)\n' "$name" $((SECONDS - started))
  else
    fail "$name"
    printf -- '-- FAILED: %s (status %s, %s s)\n' "$name" "$status" $((SECONDS - started))
  fi
  return "$status"
}

# cannot_run NAME REASON: a failure in CI, and reported as skipped elsewhere.
cannot_run() {
  if [ -n "$caller_is_ci" ]; then
    printf -- '\n-- FAILED: %s (%s)\n' "$1" "$2"
    fail "$1"
  else
    printf -- '\n-- skipped: %s (%s)\n' "$1" "$2"
    skipped+=("$1")
  fi
}

# test_step SECONDS NAME COMMAND…: a step that also adds the test runner's own counts.
test_step() {
  step "$@" || true
  cat "$logs/last" >>"$logs/tests"
  local line pass_count fail_count
  line=$(grep -aE '^# \{ total: ' "$logs/last" | tail -n 1 || true)
  pass_count=$(sed -nE 's/.* pass: ([0-9]+).*/\1/p' <<<"$line")
  fail_count=$(sed -nE 's/.* fail: ([0-9]+).*/\1/p' <<<"$line")
  passed=$((passed + ${pass_count:-0}))
  failed=$((failed + ${fail_count:-0}))
  if [ -z "${pass_count:-}" ]; then
    echo 'The test runner printed no numbers.'
    fail 'test numbers'
  fi
}

# Repeats the failures at the end of the log, which is the part that people read.
repeat_failures() {
  printf '\n== the failed tests\n'
  awk '/^ *# Subtest: .*\.test\.js/ { file = $0 }
    /^ *not ok / { if (left <= 0) print file; left = 40 }
    left-- > 0
    /^ *\.\.\.$/ { left = 0 }' "$logs/tests" | cut -c1-300 | head -n 300
}

# Prints the summary, and fails if a check did.
finish() {
  # `head` ends the pipe of a long list, which is no failure of this script.
  if grep -aqE '^ *not ok ' "$logs/tests"; then repeat_failures || true; fi
  printf '\n'
  [ ${#skipped[@]} -eq 0 ] || printf 'skipped: %s\n' "${skipped[@]}"
  [ ${#failures[@]} -eq 0 ] || printf 'failed: %s\n' "${failures[@]}"
  printf '%s passed, %s failed\n' "$passed" "$failed"
  [ "$failed" -eq 0 ]
}

# install_packages PACKAGE…: those of these Debian packages that are missing.
install_packages() {
  local missing=() package
  for package in "$@"; do
    dpkg-query --show --showformat='${Status}' "$package" 2>/dev/null | grep -q ' installed$' \
      || missing+=("$package")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  if [ "$(id -u)" -ne 0 ]; then
    echo "Run as root, or install these Debian packages first: ${missing[*]}"
    return 1
  fi
  # Installed, not started: tests start what they need, on ports of their own.
  mkdir -p /etc/postgresql-common
  [ -e /etc/postgresql-common/createcluster.conf ] \
    || echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
  local policy=/usr/sbin/policy-rc.d made_policy=no status=0
  if [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
    made_policy=yes
  fi
  apt_install "${missing[@]}" || { sleep 5; apt_install "${missing[@]}"; } || status=$?
  [ "$made_policy" = no ] || rm -f "$policy"
  return "$status"
}

apt_install() {
  apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends -o Dpkg::Options::=--force-confold "$@"
}

# install_conda NAME 'PROGRAM…' PACKAGE…: programs that Debian 12 lacks, or has only in older versions.
install_conda() {
  local prefix=$tools/$1 programs=$2 program
  shift 2
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$prefix" "$@"
  # Only these, so that the environment's own openssl and others do not replace the system's.
  for program in $programs; do ln -s -t "$tools/bin" "$prefix/bin/$program"; done
}

install_system_test_programs() {
  install_packages curl openssl git python3 systemd nginx libnginx-mod-http-headers-more-filter \
    caddy haproxy pgbouncer postgresql-15 prometheus chromium
  install_conda conda 'helm traefik postgres docker-compose' \
    kubernetes-helm traefik postgresql=18 docker-compose
}

# on_node MAJOR COMMAND…: runs the command with that version of Node, which is installed if needed.
on_node() (
  local major=$1
  shift
  [ -d "$tools/node-$major" ] || install_conda "node-$major" '' "nodejs=$major"
  mkdir -p "$tools/node-$major/only"
  ln -sf -t "$tools/node-$major/only" "$tools/node-$major"/bin/{node,npm,npx}
  PATH=$tools/node-$major/only:$PATH
  node --version | grep "^v$major\."
  "$@"
)

# `npm ci && npm test` on a copy of the sources, as an ordinary user and in a path with a space.
test_as_newcomer() (
  local home
  home=$(mktemp -d "$tools/new user.XXXXXX")
  trap 'rm -rf "$home"' EXIT
  mkdir "$home/halos"
  git ls-files -z | tar --create --null --files-from=- | tar --extract --directory="$home/halos"
  cd "$home/halos"
  # As the caller, whose npm configuration names the registry.
  npm ci 2>&1 | tee -a "$logs/installs"
  local as_user=()
  if [ "$(id -u)" -eq 0 ]; then
    chown -R nobody: "$home"
    as_user=(setpriv --reuid=nobody --regid=nogroup --clear-groups)
  fi
  HOME=$home "${as_user[@]}" npm test
)

mkdir "$tools/bin"
touch "$logs/tests"
PATH="$tools/bin:$PATH:/usr/sbin"
export -f install_packages apt_install install_conda install_system_test_programs on_node test_as_newcomer
export logs tools
