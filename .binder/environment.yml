# mybinder.org makes a machine with this from a public copy of the repository.
channels: [conda-forge]
dependencies: [python=3.12, rust, c-compiler, matplotlib]
