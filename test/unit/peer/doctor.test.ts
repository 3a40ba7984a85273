import { expect, it } from 'vitest';
import type { ExaminerDeps } from '../../../src/peer/doctor/deps.ts';
import { ports } from '../../../src/peer/doctor/ports.ts';
import { askSocket } from '../../../src/peer/doctor/programs.ts';

const { signal } = new AbortController();

it("a request to an unreachable unix socket fails with the socket's path", async () => {
  const response = askSocket('/nowhere/caddy.sock', { method: 'GET', path: '/' }, signal);
  await expect(response).rejects.toMatchObject({
    code: 'unavailable',
    message: 'No response on socket /nowhere/caddy.sock.',
  });
});

it("listing HAProxy's sockets fails with the error output if `find` prints nothing", async () => {
  const deps = {
    config: { haproxyContainer: 'lb', listen: { port: 7700 }, metrics: { enabled: false } },
    engine: { exec: async () => ({ exitCode: 1, stdout: '', stderr: 'no find here' }) },
  } as unknown as Pick<ExaminerDeps, 'config' | 'engine'>;
  await expect(ports(deps).socketsOf('haproxy', signal)).rejects.toMatchObject({
    code: 'failed',
    message: 'Cannot list the sockets of lb.\n    no find here',
  });
});
