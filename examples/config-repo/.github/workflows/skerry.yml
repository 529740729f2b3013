name: Skerry

on:
  pull_request:
    branches: [main]
  push:
    branches: [main]
  schedule:
    - cron: '17 * * * *'

permissions: {}

env:
  SKERRY_ENDPOINTS: ${{ vars.SKERRY_ENDPOINTS }}
  # If the cluster has a private CA, commit its certificate and name it here.
  # SKERRY_TLS_CA: tools/ca.pem

defaults:
  run:
    shell: bash

jobs:
  plan:
    if: >-
      github.event_name == 'pull_request'
      && github.event.pull_request.head.repo.full_name == github.repository
      && github.event.pull_request.user.login != 'dependabot[bot]'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
      id-token: write
      pull-requests: write
    # The plan of an earlier push must not overwrite the comment.
    concurrency:
      group: skerry-plan-${{ github.event.pull_request.number }}
      cancel-in-progress: true
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
          # Skerry refuses an absent submodule and an LFS pointer.
          submodules: recursive
          lfs: true
      - uses: ./.github/actions/install-skerry
      - id: plan
        run: .github/scripts/with-token.sh skerry plan -o markdown --timeout 1m > "$RUNNER_TEMP/plan.md"
      # This step also runs after a failed plan, and the job still fails.
      - name: Post the plan
        if: ${{ !cancelled() }}
        env:
          GITHUB_TOKEN: ${{ github.token }}
          PULL_REQUEST: ${{ github.event.pull_request.number }}
          PLAN_OUTCOME: ${{ steps.plan.outcome }}
        run: node .github/scripts/comment.mjs "$RUNNER_TEMP/plan.md"

  # Forks and Dependabot get no access to the cluster, and cannot comment. The result is in the job's summary.
  plan-offline:
    if: >-
      github.event_name == 'pull_request'
      && (github.event.pull_request.head.repo.full_name != github.repository
      || github.event.pull_request.user.login == 'dependabot[bot]')
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          submodules: recursive
          lfs: true
      - uses: ./.github/actions/install-skerry
      - run: skerry plan --offline -o markdown | tee -a "$GITHUB_STEP_SUMMARY"

  apply:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    permissions:
      contents: read
      id-token: write
    # A running apply is never cancelled. GitHub keeps one run waiting, and drops it when another arrives.
    concurrency:
      group: skerry-apply
      cancel-in-progress: false
    steps:
      - uses: actions/checkout@v5
        with:
          # The tip of the branch, because an old run that is started again takes the place of a newer one that waits.
          ref: ${{ github.ref }}
          # With the whole history, Skerry orders commits by ancestry instead of by time.
          fetch-depth: 0
          persist-credentials: false
          submodules: recursive
          lfs: true
      - uses: ./.github/actions/install-skerry
      # With exec, the signal of a manual cancellation reaches skerry, and the next run can resume without waiting.
      - run: exec .github/scripts/with-token.sh skerry apply --timeout 1m

  # Do not put this job in the concurrency group of apply, where it would replace a waiting apply.
  check:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
          submodules: recursive
          lfs: true
      - uses: ./.github/actions/install-skerry
      - run: .github/scripts/with-token.sh skerry plan --check --timeout 1m
