#!/bin/bash
# Copies the measured durations and the tallies of soaks to a directory. Unless STATUS is `success`, it
# adds the logs of the host and the lab's machines. The lab's private keys are not copied.
#   collect-results.sh DIRECTORY STATUS
# A failed command does not end the script, because any machine may be stopped or frozen.
set -u
shopt -s nullglob
out=$1
mkdir -p "$out"

# The integration tests record their durations in the node_modules of the temporary machine.
modules=$(docker volume inspect --format '{{.Mountpoint}}' covey-lab-modules 2> /dev/null)
for file in {node_modules,"$modules"}/.cache/test-durations.jsonl; do
  [ ! -e "$file" ] || cat "$file" >> "$out/test-durations.jsonl"
done
for path in .lab/failure-* .lab/degraded-* .lab/*strikes-*.json; do cp -r "$path" "$out"; done

if [ "$2" != success ]; then
  { df -h; free -m; docker ps --all; dmesg | tail -n 2000; } > "$out/host.log" 2>&1
  for machine in $(docker ps --all --filter label=covey.lab=machine --format '{{.Names}}'); do
    timeout 10 docker logs --timestamps "$machine" > "$out/$machine.log" 2>&1
    for service in peer consul haproxy caddy; do
      timeout 10 docker exec "$machine" docker logs --timestamps "covey-$service" > "$out/$machine-$service.log" 2>&1
    done
  done
fi
# The upload does not run as root.
chmod -R a+rX "$out"
