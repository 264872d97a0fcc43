name: long
on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        command:
          - ./dev test --long
          - ./dev package && ./dev service package && ./dev service readme && ./dev service upgrade
          - ./dev package && ./dev image && ./dev service image
          - ./dev compat s3 && ./dev compat clouds
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: buildpack-deps:bookworm-scm # Debian with git, which the checkout requires
      options: --privileged --init --volume /dev:/dev --volume /tmp
    env: # The checkout belongs to another user than the container's.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade test builds the previous release.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: dist/toolchain >>"$GITHUB_PATH"
      - run: ${{ matrix.command }}
        env:
          SEED: ${{ github.run_number }}
