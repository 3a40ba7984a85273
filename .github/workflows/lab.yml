# Runs one npm script on a GitHub runner, in a lab with Ubuntu, Docker's own packages and the official
# images. docs/design/ci.md explains the steps.
name: Lab

on:
  workflow_call:
    inputs:
      arch:
        description: amd64 or arm64
        type: string
        required: true
      script:
        description: The arguments of `npm run`, separated by spaces
        type: string
        required: true
      name:
        description: The part of the artifact's name that is unique in the calling workflow
        type: string
        required: true
      minutes:
        description: The time limit of the script
        type: number
        required: true
    secrets:
      DOCKERHUB_USERNAME:
        required: false
      DOCKERHUB_TOKEN:
        required: false

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  COVEY_LAB_UBUNTU: noble
  COVEY_LAB_STORE: containerd
  COVEY_LAB_IMAGES: official
  NO_COLOR: "1"
  # The variables that sudo passes on. With CI, the test run would remove the lab and its logs.
  PASSED: COVEY_LAB_UBUNTU,COVEY_LAB_STORE,COVEY_LAB_IMAGES,NO_COLOR,GITHUB_ACTIONS

jobs:
  lab:
    runs-on: ${{ inputs.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    # The steps have shorter limits, so that the logs are still uploaded after a timeout.
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The upgrade tests build earlier releases.
          persist-credentials: false

      - name: Prepare the runner
        timeout-minutes: 15
        run: |
          sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet /usr/share/swift /opt/hostedtoolcache
          docker image prune --all --force > /dev/null
          # The nested engines cannot run modprobe, because their machines have no /lib/modules.
          sudo modprobe --all btrfs loop overlay br_netfilter nf_tables ip6_tables
          # These profiles attach by path, also in unconfined containers, where they break sudo and MariaDB.
          for profile in /etc/apparmor.d/{unix-chkpwd,usr.sbin.mysqld}; do
            sudo apparmor_parser --remove "$profile" || echo "$profile is not loaded."
          done
          # The tests run as root, in a checkout that belongs to the runner's user.
          sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
          df -h /

      - name: Log in to Docker Hub
        timeout-minutes: 2
        env:
          DOCKERHUB_USERNAME: ${{ secrets.DOCKERHUB_USERNAME }}
          DOCKERHUB_TOKEN: ${{ secrets.DOCKERHUB_TOKEN }}
        run: |
          if [ -n "$DOCKERHUB_TOKEN" ]; then
            sudo docker login --username "$DOCKERHUB_USERNAME" --password-stdin <<< "$DOCKERHUB_TOKEN"
          elif [ -e ~/.docker/config.json ]; then
            # Root needs the runner's own login, if it has one.
            sudo install -D -m 600 ~/.docker/config.json /root/.docker/config.json
          fi

      # Ubuntu has Chromium only as a snap, and Playwright has builds for both architectures.
      - name: Install Chromium
        timeout-minutes: 10
        working-directory: ${{ runner.temp }}
        run: |
          npm install --prefix . playwright-core@1.66.1
          npx playwright-core install --with-deps --no-shell chromium
          sudo ln -sf "$(node -p "require('playwright-core').chromium.executablePath()")" /usr/bin/chromium
          /usr/bin/chromium --version

      - name: Start the lab
        timeout-minutes: 25
        run: |
          npm ci --loglevel=error
          sudo --preserve-env="$PASSED" npm run lab -- up 2>&1 | tee "$RUNNER_TEMP/lab.log"
          {
            echo '```'
            grep '^image .*: official' "$RUNNER_TEMP/lab.log"
            docker exec covey-lab-node1 sh -ec 'grep PRETTY_NAME /etc/os-release; uname -rm; consul version; docker compose version
              docker info --format "Docker {{.ServerVersion}}, {{.Driver}}, cgroup v{{.CgroupVersion}}"'
            echo '```'
          } | tee -a "$GITHUB_STEP_SUMMARY"

      - name: npm run ${{ inputs.script }}
        timeout-minutes: ${{ inputs.minutes }}
        env:
          SCRIPT: ${{ inputs.script }}
        run: |
          read -ra words <<< "$SCRIPT"
          sudo --preserve-env="$PASSED" npm run "${words[@]}"

      - name: Collect durations and logs
        if: always()
        timeout-minutes: 5
        run: sudo bash .github/collect-results.sh "$RUNNER_TEMP/results" ${{ job.status }}

      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: ${{ inputs.name }}-${{ inputs.arch }}-attempt-${{ github.run_attempt }}
          path: ${{ runner.temp }}/results
          if-no-files-found: ignore
          retention-days: 30
