name: Tests
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  # The release workflow runs these tests first.
  workflow_call:
permissions:
  contents: read
concurrency:
  # Each push is only compared with the one before it, so a later push must not replace its run.
  group: ${{ github.event_name == 'pull_request' && github.ref || github.run_id }}
  cancel-in-progress: true
env:
  # A release runs every case, instead of a sample.
  FULL_RUN: ${{ github.ref_type == 'tag' && '1' || '' }}
  FAIL_ON_SKIP: '1'
jobs:
  tests:
    name: ${{ matrix.name }}
    strategy:
      # The other jobs finish, so that only the failed one has to be run again.
      fail-fast: false
      matrix:
        include:
          - { name: Quick checks, stages: check unit, servers: false }
          - { name: Mocks, stages: scenarios package storm explorer, servers: false }
          - { name: Servers, stages: real, servers: true }
          - { name: Pods, stages: pods, servers: true }
    runs-on: ubuntu-24.04
    # A private repository's runner has only two cores, and the first run builds the servers that conda-forge doesn't have.
    timeout-minutes: 240
    steps: &steps
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: { node-version: 26, check-latest: true, cache: npm }
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        if: matrix.servers
        with: { go-version: 1.27.5, cache: false }
      # Argo CD comes only from conda-forge.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        if: matrix.servers
        with: { micromamba-version: 2.9.0-0, init-shell: none, generate-run-shell: false }
      - id: servers
        if: matrix.servers
        uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.cache/chatelaine/servers
          key: servers-${{ runner.arch }}-${{ hashFiles('test/real/servers/targets.ts', 'test/real/servers/omissions.ts', 'test/real/servers/*/go.mod', 'test/real/servers/*/main.go') }}
          restore-keys: servers-${{ runner.arch }}-
      - run: npm ci
      - if: matrix.servers
        run: npm run servers
      - if: matrix.servers && steps.servers.outputs.cache-hit != 'true'
        uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.cache/chatelaine/servers
          key: ${{ steps.servers.outputs.cache-primary-key }}
      # This comes after the cache is saved, because the cache must have the pinned release.
      # The list of releases also has those of the chart and of esoctl.
      - name: Get the current External Secrets release
        if: github.job == 'external-secrets'
        run: |
          project=external-secrets/external-secrets
          tags=$(gh release list --repo "$project" --exclude-drafts --exclude-pre-releases --json tagName --jq '.[].tagName')
          version=$(grep -Ex 'v[0-9]+\.[0-9]+\.[0-9]+' <<< "$tags" | sort -V | tail -n 1)
          echo "::notice::Testing External Secrets ${version:?No release was found}"
          folder=$RUNNER_TEMP/external-secrets
          mkdir "$folder"
          container=$(docker create "ghcr.io/$project:$version")
          docker cp "$container:/bin/external-secrets" "$folder/external-secrets"
          chmod +x "$folder/external-secrets"
          curl --fail --silent --show-error --output "$folder/crds.yaml" "https://raw.githubusercontent.com/$project/$version/deploy/crds/bundle.yaml"
          {
            echo "CHATELAINE_TEST_EXTERNAL_SECRETS=$folder/external-secrets"
            echo "CHATELAINE_TEST_EXTERNAL_SECRETS_FILES=$folder"
          } >> "$GITHUB_ENV"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: sudo .ci/packages
      # The daily run and a release have no base. Neither has a first push, and a forced push may have dropped it.
      - name: Choose the tests
        run: |
          if [ "$GITHUB_REF_TYPE" != tag ] && git rev-parse --quiet --verify "$BASE^{commit}" >/dev/null; then
            echo "TIER=--since $BASE"
          else
            echo "TIER=--all"
          fi | tee -a "$GITHUB_ENV"
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: matrix.stages != 'pods'
        run: .ci/run $TIER ${{ matrix.stages }}
      # Real pods need root.
      - if: matrix.stages == 'pods'
        run: sudo env "PATH=$PATH:/usr/sbin" "XDG_CACHE_HOME=$HOME/.cache" "FULL_RUN=$FULL_RUN" "FAIL_ON_SKIP=$FAIL_ON_SKIP" .ci/run $TIER pods
  # A new External Secrets release can appear without any commit, so it fails the daily run instead of a change or a release.
  external-secrets:
    name: Current External Secrets
    if: github.event_name == 'schedule'
    strategy:
      matrix:
        include:
          - { stages: real, servers: true }
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps: *steps
  # An advisory can appear without any commit, so it fails the daily run instead of an unrelated change.
  audit:
    name: Audit
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: { node-version: 26, check-latest: true }
      - run: npm audit --omit=dev
  image:
    name: Image
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: { node-version: 26, check-latest: true, cache: npm }
      - run: npm ci
      - run: npm run image -- chatelaine:test
      # The launcher refuses a Node.js that `engines` excludes, so the first line also checks the base image's. Without settings,
      # the bot and the worker start, say what is missing, and fail. The default shell has no `pipefail`, so grep decides the result.
      - name: Start the CLI, the bot and the worker in the image
        run: |
          docker run --rm --read-only --cap-drop ALL chatelaine:test secret --help
          docker run --rm --read-only --cap-drop ALL chatelaine:test 2>&1 | grep '^chatelaine: reading the configuration'
          docker run --rm --read-only --cap-drop ALL chatelaine:test write kv/app 2>&1 | grep 'is missing or not valid'
          docker run --rm --read-only --cap-drop ALL --entrypoint /nodejs/bin/node chatelaine:test /app/worker.js restore | grep '^The worker failed: .* configured'
