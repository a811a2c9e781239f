# Runs ./dev release-check with one job for each part, because a job ends after six hours.
# docs/internals/releasing.md describes the repository's settings.
name: Check

on:
  workflow_call:
    inputs:
      parts:
        description: Parts or tiers, separated by spaces. The default is the gate, and the soak shards that are due.
        type: string
        default: ""

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  files:
    runs-on: ${{ vars.CHECK_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 360
    container:
      image: debian:12
      # mmdebstrap mounts file systems, and qemu gets a binfmt_misc of its own.
      options: --privileged --init
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - name: Install git, and update the libraries that the release bundles
        run: |
          apt-get update
          apt-get upgrade -y
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git python3
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262  # v4.4.0
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - name: List the parts
        id: list
        env:
          PARTS: ${{ inputs.parts }}
          HAS_S3_TESTS: ${{ vars.S3_TESTS_CHECKOUT != '' && vars.S3_TESTS_PYTHON != '' }}
        run: |
          read -ra asked <<<"$PARTS"
          parts=$(./dev release-check --matrix "${asked[@]}")
          if [[ $parts == *'"s3-tests"'* && $HAS_S3_TESTS != true ]]; then
            echo "::error::Set the repository variables S3_TESTS_CHECKOUT and S3_TESTS_PYTHON: see docs/internals/releasing.md"
            exit 1
          fi
          echo "parts=$parts" >>"$GITHUB_OUTPUT"
      - name: Build
        run: CHART_IMAGE="ghcr.io/${GITHUB_REPOSITORY,,}" ./dev release-check files files-arm64
      - name: Print the logs
        if: always()
        run: cat build/release-check/logs/*.log
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02  # v4.6.2
        with:
          name: files
          path: |
            build/dist
            build/release-check/records
          compression-level: 0
          if-no-files-found: error
          overwrite: true

  part:
    needs: files
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.files.outputs.parts) }}
    runs-on: ${{ vars.CHECK_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 360
    container:
      image: ${{ matrix.part == 's3-tests' && vars.S3_TESTS_IMAGE || 'debian:12' }}
      # The tests mount file systems, create namespaces and run Podman. Loop devices appear only in the host's /dev.
      options: --privileged --init
      volumes:
        - /dev:/dev
    env:
      PART: ${{ matrix.part }}
      S3_TESTS_CHECKOUT: ${{ vars.S3_TESTS_CHECKOUT }}
      S3_TESTS_PYTHON: ${{ vars.S3_TESTS_PYTHON }}
    steps:
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git python3
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262  # v4.4.0
        with:
          persist-credentials: false
          fetch-depth: 0  # ./dev earlier builds the commits of earlier releases.
      - uses: ./.github/actions/prepare
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093  # v4.3.0
        with:
          name: files
          path: build
      - name: Keep the programs of the earlier releases
        if: matrix.part == 'upgrade'
        uses: actions/cache@5a3ec84eff668545956fd18022155c47e93e2684  # v4.2.3
        with:
          path: ~/.cache/firn/earlier
          key: earlier-debian-12-${{ hashFiles('dev') }}
          restore-keys: earlier-debian-12-
      - name: Check that the files are those of this commit
        run: ./dev release-check --status files files-arm64
      - name: Test
        run: ./dev release-check "$PART"
      - name: Print the log
        if: always()
        run: cat "build/release-check/logs/$PART.log"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02  # v4.6.2
        with:
          name: record-${{ matrix.part }}
          path: build/release-check/records/*/${{ matrix.part }}.json
          if-no-files-found: error
          overwrite: true
