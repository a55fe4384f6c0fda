#!/bin/bash
# The step of action.yml: runs the sweep, adds its summary to the job's page, sets the outputs, and exits with the sweep's exit code.
# The inputs arrive in the variables SWEEP_*.
set -euo pipefail

# Adds the exit code $1 and the standard input to the job's page. The text is an indented code block, which no output of a test can end.
add_to_page() {
  {
    printf '### norn sweep: exit code %s\n\n' "$1"
    tr '\r' '\n' | sed 's/^/    /'
  } >>"$GITHUB_STEP_SUMMARY"
}

refuse() {
  echo "::error title=norn sweep::$1"
  add_to_page 2 <<<"$1"
  echo "exit-code=2" >>"$GITHUB_OUTPUT"
  exit 2
}

[[ -n $SWEEP_RUN ]] || refuse "The input 'run' must have the command line of your tests."
directory=$(mktemp -d "$RUNNER_TEMP/norn-sweep-XXXXXX")

simulator=$SWEEP_NORN_SIM
if [[ $simulator == *.tar.gz ]]; then
  tar -xzf - -C "$directory" --strip-components=1 <"$simulator" || refuse "The tarball of the input 'norn-sim' cannot be unpacked."
  simulator=$directory/bin/norn-sim
fi
command -v -- "$simulator" >/dev/null || refuse "norn-sim is not found. Put it on the PATH, or set the input 'norn-sim' to the program or a tarball."

arguments=(--jobs "$SWEEP_JOBS" --details "$directory/details.txt")
[[ -z $SWEEP_ACCEPT ]] || arguments+=(--accept "$SWEEP_ACCEPT")
[[ -z $SWEEP_JUNIT ]] || arguments+=(--junit "$SWEEP_JUNIT")
while read -r argument; do
  [[ -z $argument ]] || arguments+=("$argument")
done <<<"$SWEEP_ARGUMENTS"

code=0
"$simulator" serve --sweep "${arguments[@]}" --run "$SWEEP_RUN" 2>&1 >"$directory/summary.txt" | tee "$directory/errors.txt" >&2 || code=$?
cat "$directory/summary.txt"

if [[ -s $directory/summary.txt ]]; then
  add_to_page "$code" <"$directory/summary.txt"
else
  tail -n 20 "$directory/errors.txt" | add_to_page "$code"
fi
echo "exit-code=$code" >>"$GITHUB_OUTPUT"
[[ ! -s $directory/details.txt ]] || echo "details=$directory/details.txt" >>"$GITHUB_OUTPUT"
exit "$code"
