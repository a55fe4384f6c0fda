#!/bin/bash
# A campaign as a Slurm job array: each task plays its part of the seeds. From the folder in which norn was built, on a file system
# that all machines share:
#
#   job=$(sbatch --parsable scenarios/tools/campaign/machines/slurm.sh)
#   sbatch --array=0 --dependency="afterany:$job" scenarios/tools/campaign/machines/slurm.sh merge
#
# A task that ended too early goes on where it was when it is queued again. Parts that were lost are played again by their numbers:
#
#   sbatch --array=3,7 scenarios/tools/campaign/machines/slurm.sh
#
# PARTS is how many there are in all; change it together with --array.
#SBATCH --job-name=norn-campaign
#SBATCH --array=0-15
#SBATCH --cpus-per-task=4
#SBATCH --time=09:00:00
#SBATCH --requeue
set -euo pipefail

out=${OUT:-build/campaign}
parts=${PARTS:-16}  # not SLURM_ARRAY_TASK_COUNT, which is 2 for --array=3,7

if [ "${1:-play}" = merge ]; then
  exec build/release/norn-sim campaign --merge "$out"/part-* --junit "$out/junit.xml" --out "$out/all"
fi
# shellcheck disable=SC2086  # STORIES is a list of patterns, to be split and expanded
exec build/release/norn-sim campaign ${STORIES:-scenarios/cluster/*.toml} --seeds "${SEEDS:-1..100000}" --for "${FOR:-8h}" \
  --part "$SLURM_ARRAY_TASK_ID/$parts" --jobs "${SLURM_CPUS_PER_TASK:-1}" --out "$out/part-$SLURM_ARRAY_TASK_ID"
