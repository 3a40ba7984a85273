// Pauses each role of a deploy and a move for 20 s. Only `npm run test:faults -- --of broken` runs these
// tests. They run in order, on one app. node3 coordinates, and the app moves between node1 and node2.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { pauseMachine } from '../../../lab/degrade.ts';
import { copyImageToMachines } from '../../../lab/lab.ts';
import { arm, disarm } from '../../e2e/fault-injection.ts';
import { NODES } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { waitUntilAllReachable } from '../failover/cluster-state.ts';

const APP = 'paused';
const HOST = 'paused.apps.lab';
let laptop: Laptop;

/** Listens only after 50 timers of 100 ms, so that a pause hits its startup and does not shorten it. */
const SERVER = `const { setTimeout: delay } = require('node:timers/promises');
process.on('SIGTERM', () => process.exit());
(async () => {
  for (let i = 0; i < 50; i++) await delay(100);
  require('node:http').createServer((_, response) => response.end(process.env.TITLE)).listen(8080);
})();
`;

const COMPOSE = `services:
  web:
    image: node:26-trixie-slim
    command: [node, /server.cjs]
    environment: {TITLE: "\${TITLE:-first}"}
    expose: [8080]
    volumes: ["./server.cjs:/server.cjs:ro", "data:/data"]
volumes: {data: {}}
`;

interface Pause {
  node: string;
  seconds: number;
  /** The kernel drops all packets, as that of a paused VM does. Otherwise only the processes stop. */
  isSilent: boolean;
}

/** Runs a command that must succeed, and pauses a machine when `stepNode` starts the step `kind`. */
async function runWithPause(args: string[], [stepNode, kind]: [string, string], pause: Pause): Promise<void> {
  await waitUntilAllReachable();
  const point = await arm(stepNode, `run:${kind}`, 'wait');
  const running = laptop.attempt(APP, args);
  await point.reached(running.then((result) => ({ ...result, exitCode: result.exitCode ?? 1 })));
  // The startup keeps the step `health` running. Any other step waits until the pause is over.
  if (kind === 'health') await point.release();
  await pauseMachine(pause.node, pause.seconds * 1000, pause);
  await point.release();
  const { exitCode, all } = await running;
  expect(exitCode, all).toBe(0);
}

beforeAll(async () => {
  await copyImageToMachines('node:26-trixie-slim');
  await removeApp(APP);
  laptop = await createLaptop();
  await laptop.write(APP, { 'server.cjs': SERVER, 'compose.yaml': COMPOSE });
  await laptop.covey(
    APP,
    'up',
    '--domain',
    `${HOST}=web:8080`,
    '--master',
    'node1',
    '--replica',
    'node2',
    '--yes',
  );
  await laptop.covey(APP, 'failover', 'on', APP, '--after', '5m');
});
afterAll(async () => {
  await Promise.all(NODES.map(disarm));
  await waitUntilAllReachable();
  await removeApp(APP);
  await laptop.remove();
});

it.each<[string, Pause]>([
  ['master', { node: 'node1', seconds: 20, isSilent: true }],
  ['coordinator', { node: 'node3', seconds: 20, isSilent: true }],
])('a deploy survives a pause of its %s during the startup: %o', async (title, pause) => {
  await runWithPause(['env', 'set', APP, `TITLE=${title}`], ['node1', 'health'], pause);
  expect(await fetchPage('node3', HOST, '/')).toBe(title);
});

it.each<[string, string, string, Pause]>([
  ['coordinator', 'node2', 'health', { node: 'node3', seconds: 20, isSilent: true }],
  ['target', 'node1', 'create', { node: 'node1', seconds: 20, isSilent: true }],
])('a move survives a pause of its %s, to %s in the step %s: %o', async (_, target, kind, pause) => {
  const replica = target === 'node1' ? 'node2' : 'node1';
  await runWithPause(['move', APP, '--to', target, '--replica', replica, '--wait'], [target, kind], pause);
  expect(await fetchPage('node3', HOST, '/')).toBe('coordinator');
});
