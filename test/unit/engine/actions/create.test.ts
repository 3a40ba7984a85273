import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'foo', fence: 1, operation: 'o' },
};

/**
 * Returns a fake new master of `foo`, which also has a container of another app. Like Docker, it
 * does not remove a volume that a container references.
 */
function node({ fails }: { fails?: CoveyError } = {}) {
  const containers = new Map<string, { project: string; volumes: string[]; state?: string }>([
    ['other', { project: 'other', volumes: [] }],
  ]);
  const live = new Map<string, string>();
  const provisional = new Set<string>();
  const local = new Set<string>();
  const allowed = new Set<string>();
  const calls: string[] = [];
  const saved: string[] = [];

  const make = (what: string) => {
    calls.push(`${what}, allowed: ${[...allowed].join(' ') || 'none'}`);
    if (!containers.has('web')) containers.set('web', { project: 'foo', volumes: ['foo_db', 'foo_cache'] });
    local.add('foo_cache');
  };
  const remove = (volume: string) => {
    provisional.delete(volume);
    return live.delete(volume);
  };
  const deps = {
    compose: {
      create: async () => {
        make('create');
        if (fails) throw fails;
      },
      up: async () => make('up'),
    },
    engine: {
      containers: async ({ project, volume = '' }: { project?: string; volume?: string }) =>
        [...containers]
          .filter(([, container]) =>
            project === undefined ? container.volumes.includes(volume) : container.project === project,
          )
          .map(
            ([id, { state = 'created' }]) =>
              ({
                id,
                name: id,
                service: id,
                workingDir: location.folder,
                state,
                dependsOn: [] as string[],
              }) as Container,
          ),
      stopContainer: async () => undefined,
      removeContainer: async (id: string) => void containers.delete(id),
      volumes: async () => [...live.keys(), ...local],
      removeVolume: async (volume: string) => {
        if ([...containers.values()].some(({ volumes }) => volumes.includes(volume)))
          throw new CoveyError('conflict', `${volume} is in use`);
        local.delete(volume);
        remove(volume);
      },
    },
    store: {
      exists: async (volume: string) => live.has(volume),
      // The volumes look empty here. Saving their data on removal needs BTRFS.
      volumePath: () => '/dev/null',
      provisional: async () => [...provisional],
      restore: async (volume: string, snapshot: string, restoreOptions: { provisional?: boolean }) => {
        if (live.has(volume) && !provisional.has(volume)) saved.push(volume);
        live.set(volume, snapshot);
        provisional.delete(volume);
        if (restoreOptions.provisional) provisional.add(volume);
        return { from: snapshot, kept: null };
      },
      remove: async (volume: string) => remove(volume),
    },
    mounts: {
      allow: (volumes: readonly string[]) => {
        for (const each of volumes) allowed.add(each);
      },
      revoke: (volumes: readonly string[]) => {
        for (const each of volumes) allowed.delete(each);
      },
    },
    dockerConfig: '',
  } as unknown as StepFakes;
  const remaining = () => ({
    containers: [...containers.keys()],
    volumes: [...live.keys(), ...local],
    provisional: [...provisional],
    allowed: [...allowed],
  });
  return { ...actionsWith(deps), containers, live, provisional, kept: saved, did: calls, left: remaining };
}

const location = { folder: mkdtempSync(join(tmpdir(), 'covey-create-')), project: 'foo' };
writeFileSync(join(location.folder, PINNED_FILE), '{}');
afterAll(() => rmSync(location.folder, { recursive: true }));

const create: Action = {
  kind: 'create',
  ...location,
  from: 'send-first@n1',
  scripted: false,
  volumes: ['foo_db'],
  snapshots: { foo_db: 'foo_db@first' },
  newVolumes: ['foo_cache'],
};
const adopt: Action = {
  kind: 'adopt',
  project: 'foo',
  from: 'send@n1',
  present: [],
  volumes: ['foo_db'],
  snapshots: { foo_db: 'foo_db@last' },
};
const script: Action = {
  kind: 'script',
  ...location,
  script: 'update.sh',
  args: [],
  newVolumes: ['foo_cache'],
};
const start: Action = { kind: 'start', ...location, newVolumes: ['foo_cache'] };

const nothing = { containers: ['other'], volumes: [], provisional: [], allowed: [] };

describe('the containers of a move', () => {
  it('are created idempotently on provisional volumes, which can be mounted only during that step', async () => {
    const { run, did: calls, left: remaining } = node();
    for (let i = 0; i < 2; i++) await run(create, options);
    expect(calls).toEqual(['create, allowed: foo_db', 'create, allowed: foo_db']);
    expect(remaining()).toEqual({
      containers: ['other', 'web'],
      volumes: ['foo_db', 'foo_cache'],
      provisional: ['foo_db'],
      allowed: [],
    });
  });

  it('start on the adopted volumes, and the provisional data is not saved', async () => {
    const { run, did: calls, live, kept: saved, left: remaining } = node();
    for (const each of [create, adopt, start]) await run(each, options);
    expect(calls).toEqual(['create, allowed: foo_db', 'up, allowed: foo_db']);
    expect([live.get('foo_db'), saved, remaining().provisional]).toEqual(['foo_db@last', [], []]);
  });

  it('make the adopt step fail if they were started in the meantime on the provisional volumes', async () => {
    const { run, undo, containers, live, left: remaining } = node();
    await run(create, options);
    containers.set('web', { project: 'foo', volumes: ['foo_db', 'foo_cache'], state: 'running' });
    await expect(run(adopt, options)).rejects.toMatchObject({
      code: 'refused',
      message: 'Volume foo_db is still in use by web, which covey does not stop with the app.',
    });
    expect(live.get('foo_db')).toBe('foo_db@first');
    for (const each of [adopt, create]) await undo(each, undefined, options);
    expect(remaining()).toEqual(nothing);
  });

  it('are created and removed without touching a volume that has appeared since the plan', async () => {
    const { run, undo, live, left: remaining } = node();
    live.set('foo_db', 'data');
    await run(create, options);
    expect(live.get('foo_db')).toBe('data');
    await undo(create, undefined, options);
    expect(remaining()).toEqual({ ...nothing, volumes: ['foo_db'] });
  });

  it('fail the move if they cannot be created, and the permission to mount is revoked', async () => {
    const { run, undo, left: remaining } = node({ fails: new CoveyError('failed', 'no such network') });
    await expect(run(create, options)).rejects.toMatchObject({ message: 'no such network' });
    expect(remaining().allowed).toEqual([]);
    await undo(create, undefined, options);
    expect(remaining()).toEqual(nothing);
  });

  it('are left to the start step if they cannot be created before update.sh has run', async () => {
    const reported: string[] = [];
    const report = (detail: string) => void reported.push(detail);
    const { run, left: remaining } = node({ fails: new CoveyError('failed', 'secret.txt is missing') });
    await run({ ...create, scripted: true }, { ...options, report });
    expect(reported).toEqual(['cannot create the containers until update.sh has run: secret.txt is missing']);
    expect(remaining()).toEqual(nothing);
    const withoutDocker = node({ fails: new CoveyError('unavailable', 'no Docker') });
    await expect(withoutDocker.run({ ...create, scripted: true }, options)).rejects.toMatchObject({
      code: 'unavailable',
    });
  });
});

describe('the undo of a move', () => {
  const chain = [create, adopt, script, start];
  it.each(chain.map((last, index) => [last.kind, chain.slice(0, index + 1)] as const))(
    'from the %s step leaves nothing behind, whether or not that step ran, and can be repeated',
    async (_, startedSteps) => {
      for (const isDone of [true, false]) {
        const { run, undo, left: remaining } = node();
        const done = isDone ? startedSteps : startedSteps.slice(0, -1);
        // The directory has no script, so that step does nothing.
        for (const each of done) await run(each, options);
        for (let i = 0; i < 2; i++) {
          // The coordinator may have died before it journaled the results.
          for (const each of startedSteps.toReversed()) await undo(each, undefined, options);
          expect(remaining()).toEqual(nothing);
        }
      }
    },
  );

  it('completes if it is retried after an interruption', async () => {
    const { run, undo, left: remaining } = node();
    for (const each of [create, adopt, start]) await run(each, options);
    await undo(start, undefined, options);
    await undo(adopt, undefined, options);
    await undo(start, undefined, options);
    await undo(adopt, undefined, options);
    await undo(create, undefined, options);
    expect(remaining()).toEqual(nothing);
  });
});
