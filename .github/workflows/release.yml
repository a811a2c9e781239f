# Builds, tests and publishes a release. docs/internals/releasing.md describes the steps and the repository's settings.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:  # Builds and tests the files, and publishes nothing.

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262  # v4.4.0
        with:
          persist-credentials: false
      - name: Check that the tag is the version of the chart, before hours of tests
        if: github.event_name == 'push'
        run: |
          grep -Fx "version: ${GITHUB_REF_NAME#v}" deploy/helm/firn/Chart.yaml

  check:
    needs: tag
    uses: ./.github/workflows/check.yml

  collect:
    needs: check
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262  # v4.4.0
        with:
          persist-credentials: false
          fetch-depth: 0  # tests/soak.txt names earlier commits.
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093  # v4.3.0
        with:
          name: files
          path: build
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093  # v4.3.0
        with:
          pattern: record-*
          merge-multiple: true
          path: build/release-check/records
      - name: Check that the gate has passed with these files, and that no soak shard is due
        run: ./dev release-check --status
      - name: Check that the tag is the version of the programs and the chart
        if: github.event_name == 'push'
        run: |
          version=${GITHUB_REF_NAME#v}
          ls "build/dist/amd64/firn-$version-linux-amd64.tar.gz" "build/dist/amd64/firn-$version.tgz"
      - name: Collect both architectures
        run: |
          mkdir build/files
          for arch in amd64 arm64; do
            cp "build/dist/$arch"/{firn*,LICENSE} build/files
            cp "build/dist/$arch/third-party-licenses.txt" "build/files/third-party-licenses-$arch.txt"
          done
          cd build/files
          sums=$(sha256sum -- *)
          echo "$sums" >SHA256SUMS
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02  # v4.6.2
        with:
          name: release
          path: build/files
          compression-level: 0
          if-no-files-found: error

  publish:
    needs: collect
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093  # v4.3.0
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - name: Push the images and the chart
        run: |
          version=${GITHUB_REF_NAME#v}
          repository=ghcr.io/${GITHUB_REPOSITORY,,}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          push_image() {
            local suffix=$1 tag=$2
            for arch in amd64 arm64; do
              docker load --input "firn-$version-linux-$arch.$suffix"
              docker tag "firn:$tag" "$repository:$tag-$arch"
              docker push "$repository:$tag-$arch"
            done
            docker manifest create "$repository:$tag" "$repository:$tag"-{amd64,arm64}
            docker manifest push "$repository:$tag"
          }
          push_image image.tar "$version"
          push_image minio-image.tar "$version-minio"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push "firn-$version.tgz" "oci://$repository/charts"
      - name: Create the release
        run: |
          gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "Firn ${GITHUB_REF_NAME#v}" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."

  pypi:
    needs: publish
    if: vars.PUBLISH_TO_PYPI == 'true'
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093  # v4.3.0
        with:
          name: release
      - run: mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@ed0c53931b1dc9bd32cbe73a98c7f6766f8a527e  # v1.13.0
