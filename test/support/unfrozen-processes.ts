/**
 * A script that prints the IDs of the PostgreSQL processes that are not frozen. It omits those that
 * hang in the kernel with SIGKILL pending, because they never run again.
 */
export const LIST_UNFROZEN_POSTGRES = `for pid in $(pgrep -x postgres); do
  grep -qE '^ShdPnd:.*[13579bdf]..$' /proc/$pid/status && continue
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    state=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/$pid/cgroup)/cgroup.freeze
  else
    state=/sys/fs/cgroup/freezer$(sed -n 's/^[0-9]*:freezer://p' /proc/$pid/cgroup)/freezer.state
  fi
  grep -qxE '1|FROZEN' "$state" || echo $pid
done`;
