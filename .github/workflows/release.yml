# Turns a version tag into a draft release. A maintainer publishes the draft: see "Make a release" in CONTRIBUTING.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # A Native AOT executable can depend on the glibc version that it was built with, so the build uses the tested system.
    container: buildpack-deps:bookworm-scm
    steps:
      - name: Install the prerequisites
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends libicu72 gcc libc6-dev zlib1g-dev
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: eng/check-release.sh "${GITHUB_REF_NAME#v}"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: eng/audit.sh
      - name: Build the packages and the server
        run: |
          dotnet pack -p:ToolCode=Native --output artifacts/assets
          dotnet tool install Coordination.Cli --tool-path artifacts/tool --source artifacts/assets
          artifacts/tool/coordination --version
          dotnet publish src/Server --runtime linux-x64 --artifacts-path artifacts/publishing --output artifacts/server
          artifacts/server/Coordination.Server --version
          tar -czf "artifacts/assets/coordination-server-${GITHUB_REF_NAME#v}-linux-x64.tar.gz" LICENSE -C artifacts/server Coordination.Server
          cd artifacts/assets
          sha256sum -- *nupkg *.tar.gz >SHA256SUMS
      - uses: actions/upload-artifact@v5
        with:
          name: assets
          path: artifacts/assets
          if-no-files-found: error
          overwrite: true

  gate:
    needs: build
    uses: ./.github/workflows/debian.yml

  full-suite:
    needs: build
    uses: ./.github/workflows/debian.yml
    with:
      full: true

  draft:
    needs: [gate, full-suite]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v6
        with:
          name: assets
          path: assets
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" assets/* --draft --verify-tag --title "Coordination ${GITHUB_REF_NAME#v}" \
            --notes "Read the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md) before you upgrade."
