import { expect, it } from 'vitest';
import type { ActionDeps } from '../../../../../src/engine/actions/action.ts';
import { health } from '../../../../../src/engine/actions/health.ts';
import { findUnnamed } from '../../../../../src/handlers/apps/deploy/next-record.ts';
import { aWarning } from '../../../../support/warnings.ts';
import { plan } from '../../../engine/planner/cases.ts';

const driver = 'ours';
const volume = (name: string, target: string, writable = true) => ({
  volume: true,
  source: '/var/lib/docker/volumes/x',
  name,
  target,
  writable,
});
const unnamed = (target: string, writable = true) => volume('0af1'.repeat(16), target, writable);

/** What the step says that waits for these containers. */
async function waited(mounts: object[], except: string[] = []): Promise<unknown> {
  const running = { state: 'running', health: 'healthy', restarts: 0, oneOff: false, number: 1 };
  const containers = [
    { ...running, id: 'db', name: 'foo-db-1', service: 'db', mounts },
    { ...running, id: 'web', name: 'foo-web-1', service: 'web', mounts: [] },
  ];
  const deps = {
    engine: { containers: async () => containers },
    health: { timeout: 60_000, steady: 0 },
    cutover: { hold: 0, drain: 0 },
  } as unknown as ActionDeps;
  const action = { kind: 'health' as const, folder: '/f', project: 'foo', sites: [], except };
  const mandate = { app: 'foo', fence: 1, operation: 'o' };
  const { signal } = new AbortController();
  return health.run(deps, action, { signal, mandate, report: () => undefined });
}

it('what an image keeps in a volume of its own is said once: in the plan where it is known, else when it shows', async () => {
  const result = await waited([
    unnamed('/srv/box'),
    unnamed('/seen'),
    unnamed('/ro', false),
    volume('v', '/v'),
  ]);
  expect(result).toEqual({ unnamed: ['db:/seen', 'db:/srv/box'] });
  const moved = plan({ before: { master: 'n1' }, after: { master: 'n2' } });
  const { found } = findUnnamed(moved, { master: 'n2', known: ['db:/seen'], driver });
  expect(moved.warnings).toEqual([
    aWarning('data-not-replicated', { subject: 'db:/seen', fix: expect.stringContaining('driver: ours') }),
  ]);
  expect(found(new Map([['health@n2', result]]))).toEqual({
    more: { unnamed: ['db:/seen', 'db:/srv/box'] },
    warnings: [aWarning('data-not-replicated', { subject: 'db:/srv/box' })],
  });
});

it('knows those also of services that run on while others are replaced', async () => {
  expect(await waited([unnamed('/srv/box')], ['db'])).toEqual({ unnamed: ['db:/srv/box'] });
});

it('says that nobody has looked where the node’s peer is of an older version', () => {
  const first = plan({ after: { master: 'n1' } });
  const { found } = findUnnamed(first, { master: 'n1', known: [], driver });
  expect(found(new Map([['health@n1', undefined]]))).toEqual({ more: { unnamed: null }, warnings: [] });
});
