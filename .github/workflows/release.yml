name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: buildpack-deps:bookworm-scm # Debian with git, which the checkout requires
      options: --privileged --init --volume /tmp
    env: # The checkout belongs to another user than the container's.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: dist/toolchain >>"$GITHUB_PATH"
      - run: ./dev test
      - run: ./dev release --publish
        env:
          GH_TOKEN: ${{ github.token }}
