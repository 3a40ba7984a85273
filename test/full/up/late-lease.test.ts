// What happens to an app whose lease is late, apart from the short pause in test/e2e/up/pause.test.ts. The
// tests run in order.
import { expect, it, onTestFinished } from 'vitest';
import { pauseMachine } from '../../../lab/degrade.ts';
import * as lab from '../../../lab/lab.ts';
import { records } from '../../e2e/consul-keys.ts';
import { covey, must, runOn } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import {
  APP,
  HOST,
  MASTER,
  SLAVE,
  startBuild,
  stateOf,
  THIRD,
  useSlowBuildApp,
  WAIT,
  waitUntilProtected,
} from '../../e2e/up/slow-build-app.ts';
import { writePeriods } from '../../e2e/write-log.ts';

const WATCHDOG_DIR = '/run/covey/watchdog';

const isFrozen = async () => (await must(MASTER, 'ls', WATCHDOG_DIR)).includes('frozen.');
const lastWriteOnMaster = async () => (await writePeriods([MASTER])).at(-1);

/** Cuts the other nodes off, so that the master loses its lease and no node can take over. */
async function whileIsolated(work: () => Promise<void>): Promise<void> {
  await waitUntilProtected();
  await Promise.all([SLAVE, THIRD].map((node) => lab.partition(node)));
  try {
    await work();
  } finally {
    await Promise.all([SLAVE, THIRD].map((node) => lab.heal(node)));
  }
}

useSlowBuildApp();

it('restarts an app that the watchdog has killed while a deploy keeps building, without its finished task', async () => {
  const [web, migrate] = [await stateOf('web', 'StartedAt'), await stateOf('migrate', 'StartedAt')];
  const build = await startBuild('two\n');
  // These are the watchdog's steps if the node is out of memory.
  await must(MASTER, 'sh', '-c', `docker kill ${APP}-web-1 && echo 0 > ${WATCHDOG_DIR}/killed.${APP}`);
  await expect.poll(() => stateOf('web', 'StartedAt'), { timeout: 20_000 }).not.toBe(web);
  expect(await fetchPage(THIRD, HOST, '/release')).toBe('one\n');
  expect(await stateOf('migrate', 'StartedAt')).toBe(migrate);
  await build.finish();
});

it('reports a paused app, and starts a container whose mount it has refused once the lease is back', async () => {
  const migrate = await stateOf('migrate', 'StartedAt');
  await whileIsolated(async () => {
    await expect.poll(isFrozen, WAIT).toBe(true);
    const { stderr } = await runOn(MASTER, ['docker', 'restart', '--time', '0', `${APP}-web-1`]);
    expect(stderr).toContain('does not hold its lease');
    const { details } = JSON.parse((await covey(MASTER, 'status', '--json')).stdout);
    expect(details).toContainEqual(expect.objectContaining({ app: APP, reason: 'app-paused' }));
  });
  await expect.poll(() => stateOf('web', 'Status'), WAIT).toBe('running');
  expect(await stateOf('migrate', 'StartedAt')).toBe(migrate);
});

it('freezes and thaws the app without a watchdog', async () => {
  const web = await stateOf('web', 'StartedAt');
  const signalWatchdog = (signal: string) => must(MASTER, 'pkill', signal, '--exact', 'covey-watchdog');
  await signalWatchdog('-STOP');
  onTestFinished(async () => void (await signalWatchdog('-CONT')));
  await whileIsolated(() =>
    expect.poll(async () => Date.now() - ((await lastWriteOnMaster())?.to ?? 0), WAIT).toBeGreaterThan(4_000),
  );
  const healedAt = Date.now();
  await expect.poll(async () => (await lastWriteOnMaster())?.to, WAIT).toBeGreaterThan(healedAt);
  expect([await isFrozen(), await stateOf('web', 'StartedAt')]).toEqual([false, web]);
});

it('kills the app on a master that resumes after a failover, and never thaws it', async () => {
  await waitUntilProtected();
  await pauseMachine(MASTER, 35_000, { isSilent: true });
  const resumedAt = Date.now();
  expect((await records(THIRD)).get(APP)).toMatchObject({ master: SLAVE });
  await expect.poll(() => must(MASTER, 'docker', 'ps', '--format', '{{.Names}}'), WAIT).not.toContain(APP);
  // A write that was due during the pause can precede the watchdog's freeze.
  const { to = 0 } = (await lastWriteOnMaster()) ?? {};
  expect(to).toBeLessThan(resumedAt);
});
