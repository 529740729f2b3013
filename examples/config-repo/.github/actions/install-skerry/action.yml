name: Install Skerry
description: Installs the skerry command from the tarball in this repository.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 24
    # Skerry is in no registry yet. README.md explains where the tarball comes from.
    - run: npm install --global --ignore-scripts --no-audit --no-fund ./tools/skerry.tgz
      shell: bash
