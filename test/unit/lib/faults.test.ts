import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { faultsIn } from '../../../src/lib/faults.ts';

let state: string;
const signal = new AbortController().signal;
const directory = () => join(state, 'faults');

beforeEach(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-faults-'));
  await mkdir(directory());
});
afterEach(() => rm(state, { recursive: true }));

describe('a fault point', () => {
  it('does nothing if it is not armed, even if the directory is missing', async () => {
    await faultsIn(state).reach('run:stop', signal);
    await faultsIn(join(state, 'none')).reach('run:stop', signal);
  });

  it('fails once if it is armed with "fail"', async () => {
    await writeFile(join(directory(), 'run:stop'), 'fail\n');
    const faults = faultsIn(state);
    await faults.reach('run:start', signal);
    await expect(faults.reach('run:stop', signal)).rejects.toMatchObject({
      code: 'failed',
      message: 'The fault point run:stop was reached.',
    });
    await faults.reach('run:stop', signal);
  });

  it('blocks until it is released or aborted if it is armed with "wait"', async () => {
    const faults = faultsIn(state);
    const reached = () =>
      vi.waitFor(async () => expect(await readdir(directory())).toEqual(['run:stop.reached']));
    await writeFile(join(directory(), 'run:stop'), 'wait');
    let passed = false;
    const waiting = faults.reach('run:stop', signal).then(() => {
      passed = true;
    });
    await reached();
    expect(passed).toBe(false);
    await rm(join(directory(), 'run:stop.reached'));
    await waiting;

    await writeFile(join(directory(), 'run:stop'), 'wait');
    const controller = new AbortController();
    const aborted = faults.reach('run:stop', controller.signal);
    await reached();
    controller.abort(new CoveyError('cancelled', 'enough'));
    await expect(aborted).rejects.toThrow();
  });

  it('kills the process if it is armed with "kill", and does nothing after the restart', async () => {
    await writeFile(join(directory(), 'run:stop'), 'kill');
    const module = JSON.stringify(new URL('../../../src/lib/faults.ts', import.meta.url).href);
    const program = `import { faultsIn } from ${module}; await faultsIn(process.argv[1]).reach('run:stop', new AbortController().signal);`;
    const run = () =>
      execa(process.execPath, ['--input-type=module', '-e', program, state], { reject: false });
    expect((await run()).signal).toBe('SIGKILL');
    expect((await run()).exitCode).toBe(0);
  });
});
