# Runs the release suite, and publishes a release for a version tag. See docs/design/ci.md.
name: Test

on:
  push:
    branches: [main]
    tags: ["v[0-9]*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  suite:
    strategy:
      fail-fast: false
      matrix:
        arch: [amd64, arm64]
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    uses: ./.github/workflows/lab.yml
    with:
      arch: ${{ matrix.arch }}
      script: test:full -- --shard ${{ matrix.shard }}/8
      name: shard-${{ matrix.shard }}
      minutes: 120
    secrets:
      DOCKERHUB_USERNAME: ${{ secrets.DOCKERHUB_USERNAME }}
      DOCKERHUB_TOKEN: ${{ secrets.DOCKERHUB_TOKEN }}

  release:
    if: github.ref_type == 'tag'
    needs: suite
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - name: Build and check the package
        run: |
          version=$(node -p "require('./package.json').version")
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but package.json has version $version. Push the tag v$version instead."
            exit 1
          fi
          npm ci --loglevel=error
          npm pack --loglevel=error --pack-destination "$RUNNER_TEMP"
          cd "$RUNNER_TEMP"
          npm install --global --prefix installed "./covey-$version.tgz"
          installed/bin/covey --version | grep -F "$version"
          sha256sum "covey-$version.tgz" > SHA256SUMS

      - name: Attach it to the release
        working-directory: ${{ runner.temp }}
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          TAG: ${{ github.ref_name }}
        run: |
          files=("covey-${TAG#v}.tgz" SHA256SUMS)
          if gh release view "$TAG" > /dev/null; then
            gh release upload "$TAG" "${files[@]}" --clobber
          else
            gh release create "$TAG" "${files[@]}" --verify-tag --title "covey ${TAG#v}" \
              --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$TAG/CHANGELOG.md) for the changes and the upgrade steps."
          fi
