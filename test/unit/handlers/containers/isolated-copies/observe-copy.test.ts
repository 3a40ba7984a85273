import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { it } from 'vitest';
import { COPY_PROJECT } from '../../../../../src/docker/compose/isolated-copy.ts';
import type { Container, Engine } from '../../../../../src/docker/engine.ts';
import { observeCopy } from '../../../../../src/handlers/containers/isolated-copies/observe-copy.ts';

const { signal } = new AbortController();
const LOG = 'queue is gone';

const containerOf = (service: string) =>
  ({
    id: service,
    name: `${COPY_PROJECT}-${service}-1`,
    project: COPY_PROJECT,
    service,
    number: 1,
    state: 'running',
    health: 'none',
    restarts: 0,
    networks: { [COPY_PROJECT]: '127.0.0.1' },
  }) as unknown as Container;

interface Failure {
  name: string;
  /** The state of the worker from the second poll on. */
  worker?: Partial<Container>;
  /** The status of the copy's site. Null drops the connection. The running release responds with 302. */
  status?: number | null;
  error: string;
}

const FAILURES: Failure[] = [
  { name: 'a worker is restarting', worker: { state: 'restarting' }, error: 'worker-1 crashed after' },
  {
    name: 'a worker was restarted between two polls',
    worker: { restarts: 1 },
    error: 'worker-1 crashed after',
  },
  {
    name: 'a worker exits',
    worker: { state: 'exited', exitCode: 3 },
    error: 'worker-1 exited with status 3',
  },
  { name: 'a worker turns unhealthy', worker: { health: 'unhealthy' }, error: 'worker-1 became unhealthy' },
  {
    name: 'the site is not found',
    status: 404,
    error: 'HTTP 404, but the running release responds with HTTP 302',
  },
  { name: 'the site has a server error', status: 500, error: 'responds with HTTP 500' },
  { name: 'the site stops responding', status: null, error: 'does not respond' },
];

it.concurrent.for(FAILURES)(
  'a ready copy fails with its log if $name',
  async ({ worker, status = 302, error }, { expect }) => {
    await using server = createServer((_, response) =>
      status === null ? response.destroy() : response.writeHead(status).end(),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const [web, readyWorker] = [containerOf('web'), containerOf('worker')];
    let polls = 0;
    const engine = {
      containers: async () => [web, { ...readyWorker, ...(polls++ > 0 && worker) }],
      logs: async () => LOG,
    } as unknown as Engine;
    const observation = {
      ready: [web, readyWorker],
      sites: [{ container: web.name, port, http: true, service: 'web', original: `shop-web-1:${port}` }],
      baseline: { serving: [], databases: {}, statuses: { [`${web.name}:${port}`]: 302 } },
      headers: {},
    };
    const observed = observeCopy(engine, observation, signal);
    await expect(observed).rejects.toThrow(error);
    await expect(observed).rejects.toMatchObject({ code: 'failed', message: expect.stringContaining(LOG) });
  },
);
