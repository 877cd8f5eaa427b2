name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

# A new push to a pull request cancels the run for the one before.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        step: [lint, test, race, processes, simulators, modules]
    uses: ./.github/workflows/step.yml
    with:
      command: .ci/run ${{ matrix.step }}
