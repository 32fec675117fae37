name: Install the tools
description: Runs .ci/install in the container rust:1-bookworm.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with: {init-shell: none}
    # Debian's own Python refuses packages from pip.
    - shell: bash
      run: |
        git config --global --add safe.directory "$PWD"
        apt-get update -qq && apt-get install -y -qq python3-venv
        python3 -m venv --system-site-packages /opt/python
        printf '%s\n' /opt/python/bin "$PWD/target/tools/bin" >> "$GITHUB_PATH"
    - shell: bash
      run: .ci/install
