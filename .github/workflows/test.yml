name: test
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        debian: [bookworm, trixie]
        part: [--smoke, --rest]
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: buildpack-deps:${{ matrix.debian }}-scm # Debian with git, which the checkout requires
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
      - run: ./dev test ${{ matrix.part }}
