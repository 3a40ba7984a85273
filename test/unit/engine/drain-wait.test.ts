import { expect, it } from 'vitest';
import type { Container } from '../../../src/docker/engine.ts';
import { waitUntilDrained } from '../../../src/engine/actions/drain.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { UpstreamRequests } from '../../../src/proxy/caddy/requests.ts';
import type { StepFakes } from '../../support/steps.ts';
import { finishTimeOf, useVirtualTimers } from '../../support/virtual-timers.ts';

const NETWORK = 'cluster_default';
const TO_WEB = '   1: 020012AC:D8F4 030012AC:1F90 01 x x x';

interface Node {
  wait?: number;
  idle?: () => Promise<void>;
  caddyRequests?: () => Promise<UpstreamRequests[]>;
  only?: string[];
}

/**
 * A node whose Caddy has these connection tables in successive polls. The last one repeats. `wait`
 * is the setting `cutover.drain`.
 */
function node(
  tables: string[],
  { wait = 5_000, idle = async () => {}, caddyRequests = async () => [], only }: Node = {},
) {
  const reported: string[] = [];
  const polledAt: number[] = [];
  const web = { id: 'c', name: 'web', networks: { [NETWORK]: '172.18.0.3' } };
  const deps = {
    engine: {
      containers: async () => [web] as unknown as Container[],
      exec: async () => {
        const stdout = tables[Math.min(polledAt.length, tables.length - 1)];
        polledAt.push(performance.now());
        if (stdout === undefined) throw new CoveyError('not-found', 'there is no container covey-caddy');
        return { exitCode: 0, stdout, stderr: '' };
      },
    },
    cutover: { hold: 30_000, drain: wait },
    caddyContainer: 'covey-caddy',
    proxiesIdle: idle,
    caddyRequests,
  } as unknown as StepFakes;
  const report = (detail: string) => void reported.push(detail);
  const options = { signal: new AbortController().signal, report };
  return {
    reported,
    polledAt,
    run: () => waitUntilDrained(deps, { project: 'foo', ...(only && { only }) }, options),
  };
}

it('the drain finishes after a period without connections, not at the first empty poll', async () => {
  const time = useVirtualTimers();
  const { run, reported } = node(['', TO_WEB, TO_WEB, '']);
  // The period of 300 ms starts at the fourth poll, at 150 ms.
  expect(await finishTimeOf(time, run())).toBe(450);
  expect(reported).toEqual(['1 in flight']);
});

it('the drain waits until the proxies are idle, and then polls once more', async () => {
  const time = useVirtualTimers();
  const { run, polledAt } = node([''], { idle: () => new Promise((resolve) => time.at(420, resolve)) });
  expect(await finishTimeOf(time, run())).toBe(450);
  expect(polledAt.at(-1)).toBe(450);
});

it('the drain does not poll faster while it only waits for the proxies, since each poll is an exec', async () => {
  const time = useVirtualTimers();
  const { run, polledAt } = node([''], { wait: 1_000, idle: () => new Promise(() => {}) });
  expect(await finishTimeOf(time, run())).toBe(1_000);
  expect(polledAt).toEqual(Array.from({ length: 20 }, (_, index) => index * 50));
});

it('the drain does not wait for streams or for other containers', async () => {
  const streams = node([TO_WEB], { caddyRequests: async () => [{ host: 'web', kind: 'streams', count: 1 }] });
  await streams.run();
  const others = node([TO_WEB], { only: ['d'] });
  await others.run();
  expect([streams.reported, others.reported]).toEqual([[], []]);
});

it('the drain waits for streams if Caddy cannot report them', async () => {
  const caddyRequests = () => Promise.reject(new CoveyError('unavailable', 'Caddy does not answer.'));
  const { run, reported } = node([TO_WEB], { wait: 150, caddyRequests });
  await run();
  expect(reported.at(-1)).toBe('timed out with 1 still in flight');
});

it.each<[string, Parameters<typeof node>, string[]]>([
  ['the proxies do not become idle in time', [[''], { wait: 400, idle: () => new Promise(() => {}) }], []],
  ['the connections cannot be listed', [[]], ['there is no container covey-caddy']],
])('the drain finishes if %s', async (_, args, expected) => {
  const { run, reported } = node(...args);
  await run();
  expect(reported).toEqual(expected);
});
