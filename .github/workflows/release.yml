name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

# Each destination has its own job, so that one that failed can be repeated alone.
jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    # This image has Helm.
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Check that the tag names the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm run release -- "$RUNNER_TEMP/release"
      - name: Check that the package has the native front end for both CPUs
        run: |
          for arch in x64 arm64; do
            tar --list --file="$RUNNER_TEMP/release/halos-${GITHUB_REF_NAME#v}.tgz" | grep "uws_linux_$arch"
          done
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  files:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          IS_PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: gh release create "$GITHUB_REF_NAME" ./* --prerelease="$IS_PRERELEASE" --notes 'See CHANGELOG.md.'

  # Any code in this job could publish the package, so it installs and builds nothing.
  npm:
    if: vars.PUBLISH_TO_NPM == 'true'
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Publish the npm package
        env:
          DIST_TAG: ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}
        run: npm publish "$(find . -name '*.tgz' ! -name 'halos-chart-*')" --provenance --access public --tag "$DIST_TAG"

  # Each on its own CPU, because the image keeps only the native module that it can load.
  image:
    if: vars.IMAGE != ''
    needs: [test, build]
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: docker build --file deploy/container/Dockerfile --tag halos .
      - name: Publish the image of one architecture
        env:
          IMAGE: ${{ vars.IMAGE }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          printenv REGISTRY_PASSWORD | docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin
          tag=$IMAGE:${GITHUB_REF_NAME#v}-${{ matrix.arch }}
          docker tag halos "$tag"
          docker push "$tag"

  image-index:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - name: Publish one tag for both architectures
        env:
          IMAGE: ${{ vars.IMAGE }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          printenv REGISTRY_PASSWORD | docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin
          tag=$IMAGE:${GITHUB_REF_NAME#v}
          docker buildx imagetools create --tag "$tag" "$tag-amd64" "$tag-arm64"
