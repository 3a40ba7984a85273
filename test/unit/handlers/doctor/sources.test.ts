import { expect, it } from 'vitest';
import type { NodeCheckDeps } from '../../../../src/handlers/doctor/sources/deps.ts';
import { createPortSource } from '../../../../src/handlers/doctor/sources/ports.ts';
import { requestOverSocket } from '../../../../src/handlers/doctor/sources/programs.ts';

const { signal } = new AbortController();

it("a request to an unreachable unix socket fails with the socket's path", async () => {
  const response = requestOverSocket('/nowhere/caddy.sock', { method: 'GET', path: '/' }, signal);
  await expect(response).rejects.toMatchObject({
    code: 'unavailable',
    message: 'No response on socket /nowhere/caddy.sock.',
  });
});

it("listing HAProxy's sockets fails with the error output if `find` prints nothing", async () => {
  const deps = {
    config: { haproxyContainer: 'lb', listen: { port: 7700 }, metrics: { enabled: false } },
    engine: { exec: async () => ({ exitCode: 1, stdout: '', stderr: 'no find here' }) },
  } as unknown as Pick<NodeCheckDeps, 'config' | 'engine'>;
  await expect(createPortSource(deps).socketsOf('haproxy', signal)).rejects.toMatchObject({
    code: 'failed',
    message: 'Cannot list the sockets of lb.\n    no find here',
  });
});
