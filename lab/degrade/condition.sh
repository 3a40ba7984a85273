# Degrades a lab machine for some seconds: condition.sh FUNCTION SECONDS [ARGUMENT...]
# It shares the machine's network and process IDs, but not its cgroup, so the condition does not slow it.
set -eu
. /usr/local/lib/covey-lab/lib.sh
condition=$1
seconds=$2
shift 2

reverts=''
# on_exit COMMAND: runs the command when this script exits, before those that were added earlier.
on_exit() { reverts="$1 || status=1; $reverts"; }
trap 'status=$?; trap "" INT TERM; eval "$reverts"; exit $status' EXIT
trap 'exit 1' INT TERM

# Unlike a plain sleep, this does not delay the traps.
wait_for_end() {
  sleep "$seconds" &
  wait $!
}

is_v2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }

# cgroup_of CONTROLLER: prints the directory of the machine's cgroup.
cgroup_of() {
  if is_v2; then
    echo "/sys/fs/cgroup$(sed -n 's,/machine$,,; s/^0:://p' /proc/1/cgroup)"
  else
    echo "/sys/fs/cgroup/$1$(sed -nE "s/^[0-9]+:([a-z]+,)*$1(,[a-z]+)*://p" /proc/1/cgroup)"
  fi
}

# override FILE VALUE: changes a cgroup's setting until the exit.
override() {
  on_exit "echo '$(cat "$1")' > $1"
  echo "$2" > "$1"
}

# add_rule CHAIN MATCH...: adds a rule until the exit, to the table that the nested engine does not use.
add_rule() {
  iptables -w -t mangle -I "$@"
  on_exit "iptables -w -t mangle -D $*"
}

# create_cgroup DIRECTORY: creates a cgroup, which is removed at the exit with its processes.
create_cgroup() {
  mkdir "$1"
  on_exit "remove_cgroup $1"
}

remove_cgroup() {
  until rmdir "$1" 2> /dev/null; do
    # A process may have exited since the list was read.
    xargs -r kill -KILL < "$1/cgroup.procs" 2> /dev/null || true
    sleep 0.05
  done
}

# run_in CGROUP COMMAND...
run_in() { sh -c 'echo $$ > "$0/cgroup.procs" && exec "$@"' "$@"; }

# Only the machine's own cgroup is written, so the nested ones keep their state.
freeze_machine() {
  if is_v2; then
    override "$(cgroup_of freezer)/cgroup.freeze" 1
  else
    override "$(cgroup_of freezer)/freezer.state" FROZEN
  fi
}

pause() {
  freeze_machine
  wait_for_end
}

# The network returns before the processes, because a VM that resumes loses none of its own packets.
pause_silently() {
  prepare_iptables
  freeze_machine
  add_rule PREROUTING -i eth0 -j DROP
  add_rule POSTROUTING -o eth0 -j DROP
  wait_for_end
}

# run_loops COUNT PERL_CODE: runs each copy of the code in a cgroup of its own, like a container.
run_loops() {
  for number in $(seq "$1"); do
    loop=$(cgroup_of cpu)/nested/busy-$$-$number
    create_cgroup "$loop"
    run_in "$loop" perl -e "alarm 1 + shift; $2" "$seconds" 2> /dev/null &
  done
  wait_for_end
}

starve_cpu() {
  cgroup=$(cgroup_of cpu)
  if is_v2; then
    override "$cgroup/cpu.max" '50000 100000'
  else
    override "$cgroup/cpu.cfs_quota_us" 50000
  fi
  run_loops 8 '1 while 1'
}

# raise_load LOOPS LOAD
raise_load() {
  run_loops "$1" 'for (;;) {
    1 for 1 .. 500_000;
    open my $file, "<", "/proc/loadavg" or die $!;
    sleep 1 if (<$file> =~ m{(\d+)/})[0] > '"$2"';
  }'
}

oom_kills() { sed -n 's/^oom_kill //p' /proc/vmstat; }

# The limit leaves 512 MiB, so that the filling process is the largest one. It takes the last part
# slowly, which leaves the machine without a page cache for a while.
exhaust_memory() {
  cgroup=$(cgroup_of memory)
  used=$(awk '/^(total_rss|total_shmem|anon|kernel) / { sum += $2 } END { printf "%.0f", sum }' "$cgroup/memory.stat")
  limit=$((used + 512 * 1024 * 1024))
  if is_v2; then
    override "$cgroup/memory.max" $limit
  else
    override "$cgroup/memory.limit_in_bytes" $((limit + $(cat "$cgroup/memory.kmem.usage_in_bytes")))
  fi
  create_cgroup "$cgroup/nested/filler-$$"
  fill='alarm shift;
    for my $step (1 .. 256) {
      vec($blocks[$step], 8 * 1024 * 1024 - 1, 8) = 1;
      select undef, undef, undef, 0.2 if $step > 48;
    }
    sleep'
  kills_before=$(oom_kills)
  end=$(($(date +%s) + ${seconds%.*}))
  while left=$((end - $(date +%s))) && [ $left -gt 0 ]; do
    run_in "$cgroup/nested/filler-$$" perl -e "$fill" $left 2> /dev/null &
    wait $! || true # The process ends with a signal.
  done
  echo $(($(oom_kills) - kills_before))
}

stall_disk() {
  store=/proc/1/root/var/lib/buttervolume
  fsfreeze --freeze $store
  on_exit "fsfreeze --unfreeze $store"
  wait_for_end
}

# delay_packets ADDRESSES SCRIPT: SCRIPT is the text of delay.pl.
delay_packets() {
  prepare_iptables
  # Packets pass the rule while no program reads the queue.
  add_rule POSTROUTING -o eth0 -d "$1" -j NFQUEUE --queue-num 0 --queue-bypass
  perl -e "$2" "$seconds" &
  wait $!
}

# tunnel SCRIPT MTU PORT PUBLIC_PORTS ADDRESS=ENDPOINT=DELAY_MS...: SCRIPT is the text of tunnel.pl.
# eth1 is the machine's link to the internet. It accepts only the tunnel, replies and the PUBLIC_PORTS.
tunnel() {
  script=$1 mtu=$2 port=$3 public_ports=$4
  shift 4
  prepare_iptables
  mkdir -p /dev/net
  [ -e /dev/net/tun ] || mknod /dev/net/tun c 10 200
  ip tuntap add vpn0 mode tun
  on_exit 'ip link delete vpn0'
  ip link set vpn0 mtu "$mtu" txqueuelen 10000 up
  perl -e "$script" "$seconds" "$port" "$@" &
  carrier=$!
  own_address=$(ip -4 -o address show dev eth0 | awk '{ sub("/.*", "", $4); print $4; exit }')
  for peer in "$@"; do
    ip route add "${peer%%=*}" dev vpn0 src "$own_address"
    add_rule PREROUTING -i eth0 -s "${peer%%=*}" -j DROP
  done
  add_rule PREROUTING -i eth1 -m conntrack --ctstate NEW -j DROP
  add_rule PREROUTING -i eth1 -p udp --dport "$port" -j ACCEPT
  for each in $public_ports; do add_rule PREROUTING -i eth1 -p tcp --dport "$each" -j ACCEPT; done
  echo ready
  wait $carrier
}

"$condition" "$@"
