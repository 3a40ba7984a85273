import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { addGlobalOptions } from '../../../src/cli/global-options.ts';
import { doctorCommand } from '../../../src/cli/nodes/doctor.ts';
import { renderCommand } from '../../../src/cli/status/render.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { PeerTarget } from '../../../src/rpc/dial.ts';

/** Simulates a node whose own peer is down, and a healthy node2. */
vi.mock('../../../src/rpc/connection.ts', () => ({
  connectToPeer: ({ name }: PeerTarget) => ({
    call: async () => {
      if (name !== 'node2') throw new CoveyError('unavailable', 'its peer is down');
      return { status: 'SERVING', findings: [], files: [], refused: [], differs: false };
    },
    close: () => undefined,
  }),
}));

async function run(...args: string[]): Promise<void> {
  const state = await mkdtemp(join(tmpdir(), 'covey-own-peer-'));
  onTestFinished(() => rm(state, { recursive: true }));
  await writeFile(join(state, 'routes.json'), '{"members": [{"name": "node2", "address": "127.0.0.2"}]}');
  vi.stubEnv('COVEY_STATE', state);
  vi.stubEnv('COVEY_PEERS', undefined);
  vi.stubEnv('HOME', undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const stream of [process.stdout, process.stderr]) {
    const silenced = vi.spyOn(stream, 'write').mockReturnValue(true);
    onTestFinished(() => silenced.mockRestore());
  }
  const program = addGlobalOptions(new Command()).addCommand(doctorCommand()).addCommand(renderCommand());
  await program.parseAsync(['--insecure', ...args], { from: 'user' });
}

it.each(['doctor', 'render --diff'])("covey %s does not fall back to another node's peer", async (line) => {
  await expect(run(...line.split(' '))).rejects.toMatchObject({ code: 'unavailable' });
});

it.each(['doctor node1', 'doctor --all', 'render --diff --node node1'])(
  'covey %s falls back to another peer, because it names the nodes',
  async (line) => {
    await run(...line.split(' '));
  },
);
