import { randomUUID } from 'node:crypto';
import * as lab from '../../lab/lab.ts';
import { images } from '../../lab/settings.ts';
import { type BenchContext, NODES, removeApp, waitForCommand } from '../cutover/app.ts';
import { execOn } from '../cutover/commands.ts';
import { type RunningService, waitUntilServed } from './client.ts';

const COMPOSE_FILE = JSON.stringify({
  services: {
    web: {
      image: images.caddy,
      pull_policy: 'never',
      entrypoint: ['caddy', 'file-server', '--root', '/pages', '--listen', ':8000'],
      ports: ['8000:8000'],
      volumes: ['pages:/pages'],
    },
  },
  volumes: { pages: {} },
});

const UP = 'cd "$(mktemp -d)"; printf %s "$1" > compose.yaml; shift; covey up "$@"; rm -r "$PWD"';

/** Starts an app with the defaults of `covey up`. It serves a page that exists only in its volume. */
export async function startCoveyApp(
  node: string,
  { cleanup, signal }: BenchContext,
): Promise<RunningService> {
  const body = randomUUID();
  const name = `benchloss${body.slice(0, 6)}`;
  const site = { scheme: 'https', host: `${name}.lab`, port: 443, body } as const;
  const slave = NODES.find((each) => each !== node) ?? '';
  const flags = ['--name', name, '--domain', site.host, '--master', node, '--replica', slave, '--yes'];
  cleanup.add(() => removeApp(name, name));
  await execOn(node, ['sh', '-ec', UP, 'sh', COMPOSE_FILE, ...flags], signal);
  const page = `/var/lib/buttervolume/volumes/${name}_pages/index.html`;
  await execOn(node, ['sh', '-c', 'printf %s "$1" > "$2"', 'sh', body, page], signal);
  await waitUntilServed(site, [await lab.address(slave)], signal);
  await waitForCommand(
    slave,
    ['sh', '-c', `ls /var/lib/buttervolume/snapshots/${name}_pages@*/index.html`],
    signal,
  );
  const isReady = `covey status --json | jq -e '.risks[] | select(.app == "${name}") | .failover == "automatic"'`;
  await waitForCommand(slave, ['sh', '-c', isReady], signal);
  return { site, isOnLeader: await isConsulLeader(node, signal) };
}

export async function isConsulLeader(node: string, signal: AbortSignal): Promise<boolean> {
  const leader = await execOn(node, ['consul-api', 'status/leader'], signal);
  return leader.includes(`${await lab.address(node)}:`);
}
