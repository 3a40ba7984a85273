# Injects faults for several hours, with a new seed in each run. See docs/design/ci.md.
name: Soak

on:
  schedule:
    - cron: "23 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: soak

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        arch: [amd64, arm64]
        of:
          [
            apps,
            nodes,
            power,
            matrix,
            acceptance,
            degraded,
            broken,
            losses,
            servers,
            incidents,
            conversion,
            events,
            databases,
          ]
        include:
          - { of: apps, options: --rounds 1000 --apps 16 }
          - { of: nodes, options: --rounds 348 --apps 12 } # Each of the 29 strikes once
          - { of: power, options: --rounds 100 }
          - { of: databases, options: --rounds 20 }
    uses: ./.github/workflows/lab.yml
    with:
      arch: ${{ matrix.arch }}
      script: test:faults -- --of ${{ matrix.of }} --seed ${{ github.run_number }} ${{ matrix.options }}
      name: soak-${{ matrix.of }}
      minutes: 290
    secrets:
      DOCKERHUB_USERNAME: ${{ secrets.DOCKERHUB_USERNAME }}
      DOCKERHUB_TOKEN: ${{ secrets.DOCKERHUB_TOKEN }}
