import { waitUntilClear } from '../../../workflows/rolling/readiness.ts';
import type { RollingJob } from './job.ts';

/** Keeps edited configuration files, and never removes a package. It first finishes an interrupted run. */
const UPDATE_SCRIPT = `set -eu
exec > /var/log/covey-update.log 2>&1
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l
if ls /var/lib/dpkg/updates | grep -q .; then dpkg --force-confdef --force-confold --configure --pending; fi
apt-get update -q --error-on=any
apt-get -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold upgrade -q -y --with-new-pkgs`;

/** A unit of its own lets dpkg finish if the SSH connection is lost. */
const RUN_UPDATE = `if systemd-run --quiet --wait --collect flock /run/covey-install.lock sh -c "$0"
then sed -n '/ upgraded, /p' /var/log/covey-update.log
else tail -n 15 /var/log/covey-update.log >&2; exit 1; fi`;

/** The delay lets SSH report the result. Nothing happens if the machine has rebooted or is rebooting. */
const REBOOT_SCRIPT = `[ "$(cat /proc/sys/kernel/random/boot_id)" != "$0" ] || [ "$(systemctl is-system-running)" = stopping ] ||
systemd-run --quiet --on-active=1 --timer-property=AccuracySec=100ms systemctl reboot`;

/** The job's checkpoint is the ID of the boot that it ends. */
export function rebootJob(installsUpdates: boolean): RollingJob {
  return {
    command: installsUpdates ? 'reboot --update' : 'reboot',
    describe: () => (installsUpdates ? 'install updates and reboot' : 'reboot'),
    isNeeded: (_, wasFinished) => !wasFinished,
    problem: ({ node, facts }) =>
      facts.hasSystemd
        ? undefined
        : `${node.name} does not run systemd. Reboot it manually (docs/guides/reboot.md, "Reboot a node").`,
    async work({
      target: { machine, node },
      checkpoint,
      saveCheckpoint,
      waitForOthers,
      step,
      timeoutMs,
      signal,
    }) {
      const readBootId = async () => {
        const output = await machine.run(['cat', '/proc/sys/kernel/random/boot_id'], {
          label: 'Reading the boot ID',
          signal,
        });
        // A login script may print lines of its own.
        return output.trim().split('\n').at(-1) ?? '';
      };
      const bootId = await readBootId();
      if (checkpoint !== undefined && checkpoint !== bootId) return;
      if (installsUpdates)
        await step('update', "install the operating system's updates", async (report) => {
          // An update of Docker restarts all containers.
          await waitForOthers(report);
          report(await machine.run(['sh', '-c', RUN_UPDATE, UPDATE_SCRIPT], { label: '`apt-get`', signal }));
        });
      await step('reboot', 'reboot the machine', async (report) => {
        await waitForOthers(report);
        await saveCheckpoint(bootId);
        await machine.run(['sh', '-c', REBOOT_SCRIPT, bootId], { label: '`systemctl reboot`', signal });
        const findObstacles = async () =>
          (await readBootId()) === bootId ? [`${node.name} has not shut down yet.`] : [];
        await waitUntilClear(findObstacles, { timeoutMs, report, signal });
      });
    },
  };
}
