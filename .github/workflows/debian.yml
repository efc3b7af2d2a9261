# Runs the gate or the full suite as root on Debian 12, which both scripts need. The other workflows call this one.
name: Debian

on:
  workflow_call:
    inputs:
      full:
        description: Run the full suite instead of the gate.
        type: boolean
        default: false
      part:
        description: Run only this part of the gate or the full suite.
        type: string
        default: ''

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.full && 300 || 45 }}
    container:
      image: buildpack-deps:bookworm-scm
      # Tests create network namespaces and mount small file systems. The init process reaps the servers that they kill.
      options: --privileged --init
    steps:
      - name: Install the prerequisites
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends libicu72 python3
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          # eng/build-release.sh builds the latest release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - if: inputs.full
        # The full suite installs helm and the Kubernetes control plane with it.
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - if: inputs.full
        run: eng/test-full.sh ${PART:+"$PART"}
        env:
          PART: ${{ inputs.part }}
      - if: ${{ !inputs.full }}
        run: .ci/run ${PART:+"$PART"}
        env:
          PART: ${{ inputs.part }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ inputs.full && 'full' || 'gate' }}-${{ inputs.part || 'all' }}
          path: artifacts/test-results
          overwrite: true
