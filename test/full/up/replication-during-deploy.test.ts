// The tests run in order, on one app with the default interval of 30 s.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { copyImageToMachines } from '../../../lab/lab.ts';
import type { Problem } from '../../../src/lib/problem.ts';
import { covey, eventually, must, requestVia, rootCertificate } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { SHOP_COMPOSE, SHOP_FILES } from '../../e2e/up/shop-project.ts';

const APP = 'slowdeploy';
const HOST = 'slowdeploy.apps.lab';
let laptop: Laptop;
let ca: string;

/** A new container of `web` is healthy only once its file /ready exists. */
const COMPOSE = SHOP_COMPOSE.replace(
  '    ports: ["18480:8080"]\n',
  () => `    ports: ["18481:8080"]
    healthcheck: {test: 'test "$$TITLE" = first -o -e /ready', interval: 1s, start_period: 10m}
`,
);

const containersOf = (service: string) =>
  `docker ps -q -f label=com.docker.compose.project=${APP} -f label=com.docker.compose.service=${service}`;

const replicatedEntries = () =>
  must(
    'node2',
    'sh',
    '-c',
    `cat "$(ls -d /var/lib/buttervolume/snapshots/${APP}_data@* | grep -v + | sort | tail -n 1)/entries" || true`,
  );

/** Runs `observe` while a deploy waits for the new container of `web`, and then lets the deploy finish. */
async function duringDeploy(title: string, observe: () => Promise<void>, ...flags: string[]): Promise<void> {
  const deploying = laptop.attempt(APP, ['up', '--yes', '--env', `TITLE=${title}`, ...flags]);
  const findNew = `for id in $(${containersOf('web')}); do docker exec $id printenv TITLE | grep -qx ${title} && echo $id; done; true`;
  const id = await eventually(async () => (await must('node1', 'sh', '-c', findNew)).trim(), Boolean);
  try {
    await observe();
  } finally {
    await must('node1', 'docker', 'exec', id, 'touch', '/ready');
    const { exitCode, all } = await deploying;
    expect(exitCode, all).toBe(0);
  }
}

async function lateReplicas(): Promise<Problem[]> {
  const { details } = JSON.parse((await covey('node3', 'status', '--json')).stdout);
  return details.filter(({ app, reason }: Problem) => app === APP && reason === 'replica-late');
}

beforeAll(async () => {
  await copyImageToMachines('node:24-trixie-slim');
  await removeApp(APP);
  laptop = await createLaptop();
  await laptop.write(APP, { ...SHOP_FILES, 'compose.yaml': COMPOSE });
  const placement = ['--master', 'node1', '--slave', 'node2'];
  const site = ['--domain', `${HOST}=web:8080`, '--start-first', 'web'];
  await laptop.covey(APP, 'up', ...site, '--release-path', './config', ...placement, '--yes');
  expect(await fetchPage('node3', HOST, '/')).toBe('first');
  ca = await rootCertificate('node3');
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it('replicates the writes that the old release confirms during a start-first deploy', async () => {
  await duringDeploy('second', async () => {
    for (const entry of ['early', 'late']) {
      const { status } = await requestVia('node3', { host: HOST, path: `/${entry}`, ca, form: {} });
      expect(status).toBe(200);
      await eventually(replicatedEntries, (entries) => entries.includes(entry), 50_000, 1_000);
    }
    expect(await lateReplicas()).toEqual([]);
    expect(await fetchPage('node3', HOST, '/')).toBe('first');
  });
  expect(await fetchPage('node3', HOST, '/')).toBe('second');
});

it('reports the lag during a deploy whose undo would restore the data', async () => {
  await laptop.covey(APP, 'up', '--start-first', '', '--yes');
  await duringDeploy(
    'third',
    async () => {
      await must(
        'node1',
        'sh',
        '-c',
        `docker exec $(${containersOf('store')}) sh -c 'echo uncommitted >> /data/entries'`,
      );
      const [problem] = await eventually(lateReplicas, (late) => late.length > 0, 80_000, 2_000);
      expect(problem?.fix).toContain('waiting for the running deploy');
      expect(await replicatedEntries()).not.toContain('uncommitted');
    },
    '--force-recreate',
  );
  await eventually(replicatedEntries, (entries) => entries.includes('uncommitted'), 20_000, 1_000);
  await eventually(lateReplicas, (late) => late.length === 0, 20_000, 1_000);
});
