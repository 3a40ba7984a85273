// Measures how long the apps of a master that loses power need to serve again, against starting them with Compose.
// Runs in the lab and has the same requirements.
// Usage: `npm run bench:many-apps -- [--apps 20] [--own-cores]`
// docs/design/benchmarks.md explains the figures that it prints.

import { readFile, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { mustExec } from '../lab/containers.ts';
import { requestSite, type SiteRequest } from '../lab/http-client.ts';
import * as lab from '../lab/lab.ts';
import { run, step, until } from '../lab/run.ts';
import { images, names, root } from '../lab/settings.ts';
import { probes, waitFor } from '../lab/stack.ts';
import { DEFAULT_LEASE_TERM_MS } from '../src/lease/timing.ts';
import { createOperator } from './operator.ts';

const { values } = parseArgs({
  options: { apps: { type: 'string', default: '20' }, 'own-cores': { type: 'boolean' } },
});
const COUNT = z.coerce.number().int().min(1).max(60).parse(values.apps);
const APPS = Array.from({ length: COUNT }, (_, index) => `many${index + 1}`);
const FIRST_PLAIN_PORT = 18_000;
const PLAIN_DIRECTORY = '/tmp/bench-many-apps';
const NODES = ['node1', 'node2', 'node3'];

const composeOf = (port: string) => `services:
  web:
    image: ${images.trixie}
    init: true
    restart: unless-stopped
    command: [perl, /srv/server.pl]
    ports: ["${port}:8000"]
    volumes: ["./server.pl:/srv/server.pl:ro", "data:/data"]
volumes:
  data:
`;

const print = (line: string) => void process.stdout.write(`${line}\n`);

await lab.up(NODES.length, { log: print });
const operator = await createOperator();
const [via, ca] = [await lab.address('node2'), await operator.covey('cluster', 'ca', 'root')];
const sites = APPS.map((app) => ({ via, ca, host: `${app}.lab` }));
const server = await readFile(join(root, 'test/e2e/app/server.pl'), 'utf8');
const onSurvivor = (script: string, input: string, ...args: string[]) =>
  mustExec(names.machine('node2'), ['sh', '-ec', script, 'sh', ...args], { input });

/** Returns the seconds from the start of `cause` until each site serves, in ascending order. */
async function timeUntilServed(
  all: readonly SiteRequest[],
  cause: () => Promise<unknown>,
): Promise<number[]> {
  const startedAt = performance.now();
  await cause();
  const times = all.map(async (site) => {
    const isServed = () =>
      requestSite({ ...site, path: '/notes' }).then(
        ({ status }) => status === 200 || undefined,
        () => undefined,
      );
    await until(isServed, { timeout: 300_000, every: 2_000, describe: () => `${site.host} does not serve` });
    return (performance.now() - startedAt) / 1_000;
  });
  return (await Promise.all(times)).toSorted((a, b) => a - b);
}

/** Starts all projects at once on one node, which is the fastest way with Compose. */
async function timeCompose(): Promise<number[]> {
  const inEach = (command: string) =>
    onSurvivor(
      `ls -d "$1"/* | xargs -P ${COUNT} -I {} docker compose --project-directory {} ${command}`,
      '',
      PLAIN_DIRECTORY,
    );
  for (const [index, app] of APPS.entries()) {
    const write = 'mkdir -p "$1"; cat > "$1/server.pl"; printf %s "$2" > "$1/compose.yaml"';
    await onSurvivor(
      write,
      server,
      `${PLAIN_DIRECTORY}/plain-${app}`,
      composeOf(`${FIRST_PLAIN_PORT + index}`),
    );
  }
  try {
    const plain = APPS.map((host, index) => ({ via, host, port: FIRST_PLAIN_PORT + index }));
    return await onOwnCores(() => timeUntilServed(plain, () => inEach('up --detach')));
  } finally {
    await inEach('down --volumes --timeout 0');
    await onSurvivor('rm -r "$1"', '', PLAIN_DIRECTORY);
  }
}

/**
 * In the lab, both surviving nodes together have the cores that Compose's node has alone. With
 * `--own-cores`, each has half of them during both measurements, like separate servers.
 */
async function onOwnCores<T>(measure: () => Promise<T>): Promise<T> {
  if (!values['own-cores']) return await measure();
  const limitCores = (cores: number) =>
    run(['docker', 'update', '--cpus', `${cores}`, names.machine('node2'), names.machine('node3')]);
  await limitCores(availableParallelism() / 2);
  return await measure().finally(() => limitCores(availableParallelism()));
}

async function deployApps(): Promise<void> {
  for (const app of APPS) await operator.write(app, { 'compose.yaml': composeOf('80'), 'server.pl': server });
  const specs = APPS.map((app) => [app, { source: `./${app}`, master: 'node1', domains: [`${app}.lab`] }]);
  await writeFile(join(operator.home, 'cluster.yaml'), JSON.stringify({ apps: Object.fromEntries(specs) }));
  await operator.covey('cluster', 'apply', 'cluster.yaml');
  await timeUntilServed(sites, () => Promise.resolve());
  const isWell = async () => !/^Problem/m.test(await operator.status()) || undefined;
  await until(isWell, { timeout: 120_000, every: 3_000, describe: () => 'The status has problems' });
}

try {
  const plain = (await timeCompose()).at(-1) ?? 0;
  await step(print, `${COUNT} apps: created`, deployApps);
  const times = await onOwnCores(() => timeUntilServed(sites, () => lab.kill('node1'))).finally(() =>
    lab.start('node1'),
  );
  const target = 2 * plain + DEFAULT_LEASE_TERM_MS / 1_000;
  print(`\nCompose starts ${COUNT} apps in ${plain.toFixed(1)} s, so the target is ${target.toFixed(0)} s.`);
  print(`After the power cut, they served after these seconds: ${times.map(Math.round).join(', ')}`);
  for (const [service, probe] of Object.entries(probes(NODES))) await waitFor('node1', service, probe);
} finally {
  await operator.remove();
}
