# Runs the parts of ./dev test full and ./dev nightly against the files of ./dev dist, and publishes nothing.
name: Scheduled

on:
  schedule:
    - cron: "17 20 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency: scheduled

jobs:
  check:
    uses: ./.github/workflows/check.yml
    with:
      parts: full nightly
