# Turns a version tag into a draft release. A maintainer publishes the draft: see "Make a release" in CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: eng/check-release.sh "${GITHUB_REF_NAME#v}"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: eng/audit.sh

  programs:
    needs: check
    strategy:
      matrix:
        include:
          # A Native AOT executable can depend on the glibc version that it was built with, so Linux builds use the tested system.
          - { runtime: linux-x64, os: ubuntu-24.04, container: "buildpack-deps:bookworm-scm" }
          - { runtime: linux-arm64, os: ubuntu-24.04-arm, container: "buildpack-deps:bookworm-scm" }
          - { runtime: win-x64, os: windows-latest }
          - { runtime: osx-arm64, os: macos-latest }
          - { runtime: osx-x64, os: macos-15-intel }
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 45
    steps:
      - name: Install the prerequisites
        if: runner.os == 'Linux'
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends libicu72 gcc libc6-dev zlib1g-dev
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: eng/build-assets.sh programs ${{ matrix.runtime }}
      - if: matrix.runtime == 'linux-x64'
        run: eng/build-assets.sh packages
      - uses: actions/upload-artifact@v7
        with:
          name: assets-${{ matrix.runtime }}
          path: artifacts/assets
          if-no-files-found: error
          overwrite: true

  images:
    needs: check
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: eng/build-assets.sh image
      - if: runner.arch == 'X64'
        run: eng/build-assets.sh chart
      - uses: actions/upload-artifact@v7
        with:
          name: assets-image-${{ runner.arch }}
          path: artifacts/assets
          if-no-files-found: error
          overwrite: true

  gate:
    needs: check
    uses: ./.github/workflows/debian.yml

  full-suite:
    needs: check
    uses: ./.github/workflows/debian.yml
    with:
      full: true

  fresh-seeds:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: eng/fresh-seeds.sh

  draft:
    needs: [programs, images, gate, full-suite, fresh-seeds]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          pattern: assets-*
          merge-multiple: true
          path: artifacts/assets
      - run: eng/build-assets.sh checksums
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" artifacts/assets/* --draft --verify-tag --title "Coordination ${GITHUB_REF_NAME#v}" \
            --notes "Read the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md) before you upgrade."
