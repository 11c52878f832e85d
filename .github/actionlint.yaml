# actionlint 1.7 does not know the image of the release's runner.
self-hosted-runner:
  labels: [ubuntu-26.04]
