// Updates of the operating system, and rolling and ordinary reboots.

import { expect, it } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import { readLog } from '../../e2e/container-log.ts';
import {
  addressOf,
  bootIds,
  dns,
  expectHealthy,
  HOST,
  machines,
  must,
  placement,
  pointDnsAt,
  query,
  SERVERS,
  shell,
  siteCa,
  underLoad,
  untilFailoverIsReady,
  WAIT,
} from './servers.ts';

/** Installs version 1 of a package, and offers version 2 from a security repository. */
const OFFER_SECURITY_UPDATE = `mkdir -p /srv/updates/p/DEBIAN && cd /srv/updates
for version in 1 2; do
  printf 'Package: lab-fix\\nVersion: %s\\nArchitecture: all\\nMaintainer: lab\\nDescription: a fix\\n' $version > p/DEBIAN/control
  dpkg-deb --build p $version.deb
done
dpkg --install 1.deb
{ cat p/DEBIAN/control; echo 'Filename: ./2.deb'; stat -c 'Size: %s' 2.deb; echo "SHA256: $(sha256sum 2.deb | cut -c 1-64)"; } > Packages
printf 'Suite: lab-security\\nDate: %s\\nSHA256:\\n %s %s Packages\\n' "$(date -Ru)" $(sha256sum Packages | cut -c 1-64) $(stat -c %s Packages) > Release
echo 'deb [trusted=yes] file:/srv/updates ./' > /etc/apt/sources.list.d/lab.list
systemctl stop covey-os-updates
rm -rf /var/cache/covey-apt/partial
touch /run/reboot-required
systemctl start covey-os-updates`;

const notices = async () => (await query('status')).notices.join('\n');

/** Declares the tests of reboots. They need the app on server2, with its replica on server1. */
export function testReboots(): void {
  it('`status` shows pending security updates and a required reboot', async () => {
    await shell('server2', OFFER_SECURITY_UPDATE);
    await expect.poll(notices, WAIT).toMatch(/server2.*pending security updates: \d+; reboot required/);
  });

  it('`cluster reboot --update` reboots every node and installs the update, without a failed request', async () => {
    await expectHealthy();
    expect(await must(['cluster', 'reboot', '--plan'])).toMatch(
      /server2: reboot\n {2}book\S* moves to server1 and back/,
    );
    const before = await bootIds();
    await underLoad(() => must(['cluster', 'reboot', '--update']));
    expect((await bootIds()).filter((id) => before.includes(id))).toEqual([]);
    expect(await shell('server2', 'dpkg-query --show lab-fix')).toBe('lab-fix\t2');
    expect((await placement()).master).toBe('server2');
    await expect.poll(() => dns.query(HOST), WAIT).toHaveLength(3);
    await expect.poll(notices, WAIT).not.toMatch(/drained|security updates|reboot required/);
  });

  it('`systemctl reboot` first moves an app with automatic failover to its slave', async () => {
    await untilFailoverIsReady();
    const { master, slave } = await placement();
    // An ordinary reboot does not wait for DNS, so the clients use only the other nodes.
    await must(['cluster', 'dns', 'remove', dns.zone]);
    await pointDnsAt(SERVERS.filter((server) => server !== master));
    await underLoad(() => machines.reboot(master));
    expect((await placement()).master).toBe(slave);
    await expectHealthy();
  });

  it('during `systemctl reboot`, an app without automatic failover shows the maintenance page, and Docker does not wait for the volume driver', async () => {
    await must(['failover', 'off', 'book']);
    const { master, slave } = await placement();
    const third = SERVERS.find((server) => server !== master && server !== slave) ?? '';
    const lastCaching = async () =>
      (await readLog(third, { since: 'start', shell }))
        .split('\n')
        .findLast((line) => line.includes('Cached'));
    await expect.poll(lastCaching, WAIT).toContain(`Cached the site certificates of ${master}`);
    const request = { host: HOST, path: '/health', ca: await siteCa() };
    const outcomes = new Set();
    let hasBooted = false;
    const reboot = machines.reboot(master).finally(() => {
      hasBooted = true;
    });
    const isServingAgain = async (server: string) => {
      const wasBooted = hasBooted;
      const outcome = await requestSite({ ...request, via: addressOf(server) }).then(
        ({ status }) => status,
        String,
      );
      outcomes.add(outcome);
      return wasBooted && outcome === 200;
    };
    const clients = [slave, third].map((server) =>
      expect.poll(() => isServingAgain(server), { ...WAIT, interval: 200 }).toBe(true),
    );
    await Promise.all([reboot, ...clients]);
    expect.soft(outcomes).toEqual(new Set([200, 503]));
    const log = await shell(master, 'journalctl --boot -1 --unit docker --unit covey-lifecycle');
    expect(log).toContain('Moved 0 of 0 apps');
    expect(log.split('Moved 0 of 0 apps')[1]).not.toContain('Unable to connect to plugin');
    expect((await placement()).master).toBe(master);
    await expectHealthy();
  });
}
