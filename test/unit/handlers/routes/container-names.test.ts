import { expect, it } from 'vitest';
import { projectOf } from '../../../../src/app/identity.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import type { LockHolder } from '../../../../src/consul/lock-holder.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { reconcileContainerNames } from '../../../../src/handlers/routes/container-names.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

const NAME = 'shop_master.ddb14';
const project = projectOf(NAME);

/** Runs node n1 with one app and one container. Returns the renames and the log. */
async function reconcile({ master = 'n1', ct = `${project}-web-1`, locked = false, fails = false } = {}) {
  const renames: string[] = [];
  const logged: string[] = [];
  const container = { id: 'c', name: `${project}-web-2`, number: 2, service: 'web', project } as Container;
  const value = JSON.stringify({ repo_url: 'u', branch: 'm', master, ct: { web: ct } });
  const deps: Parameters<typeof reconcileContainerNames>[0] = {
    node: 'n1',
    containers: {
      async *changes() {
        yield [container];
      },
    },
    engine: {
      containers: async () => [container],
      renameContainer: async (id, name) => {
        if (fails) throw new CoveyError('unavailable', 'Docker does not answer');
        renames.push(`${id} is ${name}`);
      },
    },
    locks: { holder: async () => (locked ? ({ node: 'n2' } as LockHolder) : undefined) },
    view: () => ({
      apps: [
        { name: 'bad', index: 1, error: 'no JSON' },
        { name: NAME, index: 1, record: parseRecord(NAME, value) },
      ],
      maintenance: new Set(),
      members: [],
    }),
    logger: createLogger({ level: 'warn' }, { write: (line) => logged.push(line) }),
  };
  await reconcileContainerNames(deps, new AbortController().signal);
  return { did: renames, logged };
}

it('renames a container with another Compose number to the name that the routes use', async () => {
  expect(await reconcile()).toEqual({ did: [`c is ${project}-web-1`], logged: [] });
});

it.each([
  ['the app has another master', { master: 'n2' }],
  ['an operation holds the lock', { locked: true }],
  ['the routes use a custom name', { ct: 'my-web' }],
])('does not rename a container if %s', async (_, options) => {
  expect(await reconcile(options)).toEqual({ did: [], logged: [] });
});

it('logs a failed rename', async () => {
  const { did: renames, logged } = await reconcile({ fails: true });
  expect(renames).toEqual([]);
  expect(logged.join()).toContain(
    'Cannot rename a container to the name that the routes use: Docker does not answer',
  );
});
