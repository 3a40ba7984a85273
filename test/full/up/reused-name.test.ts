import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, must, publish } from '../../e2e/support.ts';
import { removeApp, suggestionIn } from '../../e2e/up/laptop.ts';
import { ON_NODES } from './use-project.ts';

const APP = 'reused';
const WAIT = { timeout: 30_000, interval: 1_000 };
const compose = (command = '') => `services:
  web:
    build: .
    ${command && `command: ["sh", "-c", "${command}"]`}
    volumes: ["notes:/data"]
volumes:
  notes:
`;

const cli = (...args: string[]) => must('node2', 'covey', ...args);
const inApp = (script: string) => cli('exec', APP, '--', 'sh', '-c', script);
const up = (url: string) => covey('node2', 'up', url, '--branch', 'master', '--name', APP, ...ON_NODES);

async function notices(): Promise<{ reason: string; subject: string; fix: string }[]> {
  const { details } = JSON.parse((await covey('node2', 'status', '--json')).stdout);
  return details.filter(
    ({ kind, volume }: Record<string, string>) => kind === 'snapshot' && volume?.startsWith(`${APP}_`),
  );
}

/** Runs a command from the fix of the only notice in a shell. */
async function runSuggestion(verb: string): Promise<string> {
  await expect.poll(notices, WAIT).toHaveLength(1);
  const [{ fix } = { fix: '' }] = await notices();
  const command = fix.split('`').find((part) => part.startsWith(`covey ${verb}`));
  return must('node2', 'sh', '-c', `${command} --yes --wait`);
}

beforeAll(() => removeApp(APP));
afterAll(() => removeApp(APP));

it('a failed first deploy mentions --no-start, and the command in its notice deletes its data', async () => {
  const { http } = await publish('reused-broken', { compose: compose('echo x > /data/notes; exit 1') });
  const { exitCode, stderr } = await up(http);
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('add `--no-start`');
  expect(await runSuggestion('snapshot remove')).toContain('Deleted 1 snapshot on node1.');
  await expect.poll(notices, WAIT).toEqual([]);
});

it("keeps a destroyed app's data for a new app of its name, until it is deleted", async () => {
  const { http } = await publish('reused-working', { compose: compose() });
  expect(await up(http)).toMatchObject({ exitCode: 0 });
  await inApp('echo last > /data/notes');
  await cli('app', 'destroy', APP, '--yes', '--wait');

  const { stdout, stderr } = await up(http);
  expect(stdout + stderr).toMatch(/covey snapshot restore reused --snapshot \S+@\+removed/);
  await runSuggestion('snapshot restore');
  expect(await inApp('cat /data/notes')).toBe('last\n');
  await expect.poll(notices, WAIT).toEqual([]);

  const unknown = `${APP}_notes@2020-01-01T00:00:00.000001`;
  const refused = await covey('node2', 'snapshot', 'restore', APP, '--snapshot', unknown, '--yes');
  expect(await must('node2', 'sh', '-c', suggestionIn(refused.stderr, 'snapshot list'))).toContain('@+');

  await cli('snapshot', 'remove', APP, '--all', '--yes', '--wait');
  expect(await cli('snapshot', 'list', APP)).not.toContain('@+');
  await cli('app', 'destroy', APP, '--yes', '--wait');
  expect(await runSuggestion('snapshot remove')).toMatch(/Deleted \d+ snapshots on node1, node2/);
  expect((await covey('node2', 'snapshot', 'list', APP)).stderr).toContain('no snapshot');
});
