import { afterEach, expect, it, vi } from 'vitest';
import { loadProgram } from '../../../src/cli/program.ts';

afterEach(() => vi.unstubAllEnvs());

it.each([
  ['cp', 'shop:/data', '/tmp/data'],
  ['cp', '/etc/hosts', 'shop:/data'],
  ['app', 'source', 'shop', '.'],
  ['app', 'import', 'old.invalid:/srv/shop', '--yes'],
  ['debug', 'report', '--json'],
])("rejects covey %s %s %s in the peer's image", async (...args) => {
  vi.stubEnv('IN_COVEY_IMAGE', '1');
  const program = await loadProgram(args);
  await expect(program.parseAsync(args, { from: 'user' })).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining("does not see the node's files"),
  });
});
