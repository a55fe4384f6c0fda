name: norn sweep
description: Repeats your tests against a simulated Valkey-compatible server, with a fault at each command, and ranks the failures.

inputs:
  run:
    description: The command line that runs your tests. They must connect to $REDIS_URL, or to $REDIS_HOST and $REDIS_PORT.
    required: true
  norn-sim:
    description: The simulator, as a program on the PATH, the path of the program, or the path of a release's tarball.
    default: norn-sim
  accept:
    description: A file of accepted findings, which do not fail the step.
    default: ""
  jobs:
    description: The number of runs at a time, where 0 means one for each core. Parallel runs must not share files or other services.
    default: "1"
  junit:
    description: A file to which the results are written as JUnit XML.
    default: ""
  arguments:
    description: More arguments of `norn-sim serve --sweep`, one on each line, such as `--sample=3`. No shell reads them.
    default: ""
  working-directory:
    description: The directory in which the tests run. The paths in the other inputs are relative to it.
    default: .

outputs:
  exit-code:
    description: The sweep's exit code, which is 0 if there is no new finding.
    value: ${{ steps.sweep.outputs.exit-code }}
  details:
    description: The path of a text file that has every cause in full. It is empty if the sweep wrote no report.
    value: ${{ steps.sweep.outputs.details }}

runs:
  using: composite
  steps:
    # Inputs reach the script as variables, so that none of them becomes shell text.
    - id: sweep
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        SWEEP_RUN: ${{ inputs.run }}
        SWEEP_NORN_SIM: ${{ inputs.norn-sim }}
        SWEEP_ACCEPT: ${{ inputs.accept }}
        SWEEP_JOBS: ${{ inputs.jobs }}
        SWEEP_JUNIT: ${{ inputs.junit }}
        SWEEP_ARGUMENTS: ${{ inputs.arguments }}
      run: bash "$GITHUB_ACTION_PATH/sweep.sh"
