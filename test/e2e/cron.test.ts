import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  type PublishedApp,
  publish,
} from './support.ts';

/** One job appends the current minute to a file in the app's volume. The other always fails. */
const CRON = `
x-covey:
  cron:
    minute: { schedule: "* * * * *", command: "date +%H:%M >> /data/minutes; echo noted" }
    broken: { schedule: "* * * * *", command: [sh, -c, "echo no route; exit 3"] }
`;

let app: PublishedApp;

beforeAll(async () => {
  app = await publish('cron', { compose: composeFile('cron.lab') + CRON });
  await destroy(app.http);
});
afterAll(() => destroy(app.http));

const minutes = async () =>
  (await must('node3', 'covey', 'exec', app.name, '--', 'cat', '/data/minutes')).trim().split('\n');
const waitForRuns = (count: number) =>
  eventually(minutes, (all) => all.length >= count, 180_000, 2_000).catch((error) => {
    throw new Error(`the command has not run ${count} times: ${error}`);
  });

it('a cron job runs once a minute across a move, and history and status report the runs', async () => {
  await deploy('node1', app.http, '--master', 'node1', '--slave', 'node2');
  await waitForRuns(1);
  await must('node3', 'covey', 'move', app.name, '--to', 'node2', '--slave', 'node1');
  await waitForRuns(2);
  const all = await minutes();
  expect(new Set(all).size).toBe(all.length);
  const history = await must('node1', 'covey', 'history', app.name);
  expect(history).toMatch(/cron minute .* done\n {2}noted/);
  expect(history).toMatch(/cron broken .* failed\n {2}broken exited with 3\.\n {6}no route/);
  await eventually(
    () => covey('node3', 'status'),
    ({ stdout }) => stdout.includes('broken exited with 3'),
    120_000,
    2_000,
  );
});
