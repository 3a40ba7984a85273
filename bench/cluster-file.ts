// Measures `covey cluster apply`: a plan for unchanged apps against `covey status`, and a variable that changes
// in many apps against a shell loop. Runs in the lab and has the same requirements.
// Usage: `npm run bench:cluster-file -- [--apps 50] [--changed 20]`
// docs/design/benchmarks.md explains the table that it prints.

import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { dump } from 'js-yaml';
import { mustExec } from '../lab/containers.ts';
import { requestSite } from '../lab/http-client.ts';
import * as lab from '../lab/lab.ts';
import { run, step } from '../lab/run.ts';
import { names, root } from '../lab/settings.ts';
import { EXIT_PROBLEMS } from '../src/cli/exit.ts';
import { runCommand } from '../src/lib/command.ts';
import { busyMsPerCore } from './cpu-time.ts';
import { markdown } from './markdown.ts';
import { INSTALLED_CLI, operatorEnvironment } from './operator.ts';

const { values } = parseArgs({
  options: { apps: { type: 'string', default: '50' }, changed: { type: 'string', default: '20' } },
});
const APPS = Array.from({ length: Number(values.apps) }, (_, at) => `filed${at + 1}`);
const CHANGED = APPS.slice(0, Number(values.changed));
if (CHANGED.length === 0) throw new Error('`--apps` and `--changed` must be positive numbers.');
const PLAN_ROUNDS = 5;
const REQUEST_PAUSE_MS = 1_000;

const COMPOSE = `services:
  web:
    image: debian:trixie-slim
    init: true
    working_dir: /srv
    command: [perl, server.pl]
    expose: [8000]
    environment: { ROUND: "\${ROUND}" }
    volumes: ["./server.pl:/srv/server.pl:ro", "./release:/srv/release:ro", "data:/data"]
volumes:
  data:
`;

const print = (text: string) => void process.stdout.write(`${text}\n`);
const hostOf = (app: string) => `${app}.file.lab`;

await lab.up(3, { log: print });
const home = await mkdtemp(join(tmpdir(), 'covey-bench-file-'));
const env = await operatorEnvironment(home);
const covey = (...args: string[]) => run([process.execPath, INSTALLED_CLI, ...args], { env, cwd: home });

/** A status that lists problems is complete too. Any other failure would make the comparison meaningless. */
const runStatus = () =>
  runCommand(process.execPath, [INSTALLED_CLI, 'status'], {
    env,
    cwd: home,
    accept: [0, EXIT_PROBLEMS],
  });

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return performance.now() - startedAt;
}

function writeClusterFile(apps: readonly string[], round: string): Promise<void> {
  const specOf = (app: string) => ({
    source: `./${app}`,
    domains: [hostOf(app)],
    variables: { ROUND: CHANGED.includes(app) ? round : 'first' },
  });
  return writeFile(
    join(home, 'cluster.yaml'),
    dump({ apps: Object.fromEntries(apps.map((app) => [app, specOf(app)])) }),
  );
}

/** Times a change while each changed app gets requests, and checks that all of them have the new value. */
async function underTraffic(round: string, change: () => Promise<unknown>) {
  const via = await lab.address('node3');
  const ca = await mustExec(names.machine('node3'), [
    'docker',
    'exec',
    'covey-caddy',
    'cat',
    '/data/caddy/pki/authorities/local/root.crt',
  ]);
  const ask = (app: string) =>
    requestSite({ via, ca, host: hostOf(app), path: '/round', signal: AbortSignal.timeout(120_000) });
  const result = { ms: 0, busyMs: 0, requests: 0, failed: 0 };
  const clients = CHANGED.map(async (app) => {
    while (result.ms === 0) {
      const { status } = await ask(app).catch(() => ({ status: 0 }));
      result.requests += 1;
      if (status !== 200) result.failed += 1;
      await delay(REQUEST_PAUSE_MS);
    }
  });
  const busyBefore = busyMsPerCore();
  result.ms = await timed(change);
  result.busyMs = busyMsPerCore() - busyBefore;
  await Promise.all(clients);
  for (const app of CHANGED)
    if ((await ask(app)).body.trim() !== round) throw new Error(`${app} has the old value.`);
  return result;
}

try {
  for (const app of APPS) {
    await cp(join(root, 'test/e2e/app'), join(home, app), { recursive: true });
    await writeFile(join(home, app, 'compose.yaml'), COMPOSE);
  }
  await run(['sh', '-c', 'git init --quiet && git add filed*'], { cwd: home });
  await writeClusterFile(APPS, 'first');
  await step(print, `${APPS.length} apps: created`, () => covey('cluster', 'apply', 'cluster.yaml'));
  const [plans, statuses]: [number[], number[]] = [[], []];
  for (let round = 0; round < PLAN_ROUNDS; round += 1) {
    statuses.push(await timed(runStatus));
    plans.push(await timed(() => covey('cluster', 'apply', 'cluster.yaml', '--plan')));
  }
  const median = (all: number[]) => all.toSorted((a, b) => a - b)[Math.floor(all.length / 2)] ?? 0;
  const loop = await underTraffic('loop', async () => {
    for (const app of CHANGED) await covey('env', 'set', app, 'ROUND=loop');
  });
  await writeClusterFile(APPS, 'file');
  const applied = await underTraffic('file', () => covey('cluster', 'apply', 'cluster.yaml'));
  const row = (name: string, ms: number, otherMs: number, target: number) => [
    name,
    ...[ms, otherMs].map((each) => `${(each / 1000).toFixed(2)} s`),
    (ms / otherMs).toFixed(2),
    String(target),
  ];
  const rows = [
    row(`plan for ${APPS.length} apps, against \`covey status\``, median(plans), median(statuses), 3),
    row(`a variable in ${CHANGED.length} apps, against a loop`, applied.ms, loop.ms, 0.5),
  ];
  print(`\n${markdown(['', 'apply', 'other', 'ratio', 'target'], rows)}`);
  print(
    `\nFailed requests: ${applied.failed} of ${applied.requests} with apply, ${loop.failed} of ${loop.requests} with the loop.`,
  );
  const [applyShare, loopShare] = [applied, loop].map(({ ms, busyMs }) => Math.round((100 * busyMs) / ms));
  print(`The cores were busy for ${applyShare}% of the time with apply, and ${loopShare}% with the loop.`);
} finally {
  const destroy = async (app: string) =>
    void (await covey('app', 'destroy', app, '--yes', '--wait').catch(print));
  for (let from = 0; from < APPS.length; from += 5)
    await Promise.all(APPS.slice(from, from + 5).map(destroy));
  await rm(home, { recursive: true, force: true });
}
