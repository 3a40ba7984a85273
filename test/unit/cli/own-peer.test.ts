import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { addGlobalOptions } from '../../../src/cli/global-options.ts';
import { doctor } from '../../../src/cli/nodes/doctor.ts';
import { render } from '../../../src/cli/status/render.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { Target } from '../../../src/rpc/dial.ts';

/** A node whose own peer is down, beside node2, with which all is well. */
vi.mock('../../../src/rpc/connection.ts', () => ({
  connect: ({ name }: Target) => ({
    call: async () => {
      if (name !== 'node2') throw new CoveyError('unavailable', 'its peer is down');
      return { status: 'SERVING', findings: [], files: [], refused: [], differs: false };
    },
    close: () => undefined,
  }),
}));

async function run(...words: string[]): Promise<void> {
  const state = await mkdtemp(join(tmpdir(), 'covey-own-peer-'));
  onTestFinished(() => rm(state, { recursive: true }));
  await writeFile(join(state, 'routes.json'), '{"members": [{"name": "node2", "address": "10.0.0.2"}]}');
  vi.stubEnv('COVEY_STATE', state);
  vi.stubEnv('COVEY_PEERS', undefined);
  vi.stubEnv('HOME', undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const stream of [process.stdout, process.stderr]) {
    const silenced = vi.spyOn(stream, 'write').mockReturnValue(true);
    onTestFinished(() => silenced.mockRestore());
  }
  const program = addGlobalOptions(new Command()).addCommand(doctor()).addCommand(render());
  await program.parseAsync(['--insecure', ...words], { from: 'user' });
}

it.each(['doctor', 'render --diff'])('no other node answers for this one: covey %s', async (words) => {
  await expect(run(...words.split(' '))).rejects.toMatchObject({ code: 'unavailable' });
});

it.each(['doctor node1', 'doctor --all', 'render --diff --node node1'])(
  'any node can be asked for one that is named: covey %s',
  async (words) => {
    await run(...words.split(' '));
  },
);
