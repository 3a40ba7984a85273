import { once } from 'node:events';
import { expect, it } from 'vitest';
import { preStopWarningsOf } from '../../../../src/engine/actions/stop-containers.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';
import { aWarning } from '../../../support/warnings.ts';

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'foo', fence: 1, operation: 'o' },
};
const OLD = 'a'.repeat(64);
const NEW = 'b'.repeat(64);
const appFields = { name: 'foo_master.12345', project: 'foo', old: [OLD] };

/**
 * Returns a fake node with an old and a new container. If `made` is set, the new one does not exist
 * yet, and each Compose call creates a container with the next of those IDs.
 */
function node({
  answers = true,
  made,
  hasPreStop,
}: {
  answers?: boolean;
  made?: string[];
  hasPreStop?: true;
} = {}) {
  const calls: string[] = [];
  const container = (id: string, number: number) => {
    const networks = { cluster_default: `172.18.0.${number + 2}` };
    return { id, name: `foo-web-${number}`, service: 'web', number, networks, hasPreStop };
  };
  let containers = [container(OLD, 1), ...(made ? [] : [container(NEW, 2)])];
  const labelOf = (id: string) => (id === OLD ? 'old' : 'new');
  const deps = {
    engine: {
      containers: async () => containers,
      runPreStop: async (id: string) => {
        calls.push(`pre_stop ${labelOf(id)}`);
        return 'exit status 1';
      },
      stopContainer: async (id: string) => void calls.push(`stop ${labelOf(id)}`),
      removeContainer: async (id: string) => {
        calls.push(`remove ${labelOf(id)}`);
        containers = containers.filter((each) => each.id !== id);
      },
      renameContainer: async (id: string, name: string) => {
        calls.push(`${labelOf(id)} is ${name}`);
        containers = containers.map((each) => (each.id === id ? { ...each, name } : each));
      },
      exec: async () => ({ exitCode: 0, stdout: '', stderr: '' }),
    },
    compose: {
      scaleUp: async (_: string, __: string, { scale }: { scale: object }) => {
        calls.push(JSON.stringify(scale));
        containers = [...containers, ...(made?.splice(0, 1) ?? []).map((id) => container(id, 2))];
      },
    },
    standIn: async (app: string, replacements: unknown, signal: AbortSignal) => {
      if (!answers) await once(signal, 'abort').then(() => signal.throwIfAborted());
      calls.push(`${app} ${JSON.stringify(replacements ?? null)}`);
    },
    health: { timeout: 20, steady: 0 },
    cutover: { hold: 30_000, drain: 5_000 },
    caddyContainer: 'covey-caddy',
    proxiesIdle: async () => void calls.push('idle'),
    dockerConfig: '',
  } as unknown as StepFakes;
  return { did: calls, actions: actionsWith(deps) };
}

it('the undo of a start-first step removes only the new container', async () => {
  const { did: calls, actions } = node();
  const action: Action = {
    kind: 'beside',
    folder: '/deploy/foo',
    project: 'foo',
    old: [OLD],
    scale: { web: 2 },
  };
  await actions.run(action, options);
  await actions.undo(action, undefined, options);
  await actions.undo(action, undefined, options);
  expect(calls).toEqual(['{"web":2}', 'stop new', 'remove new']);
});

it('recreates a container whose ID Caddy cannot use as a host name', async () => {
  const { did: calls, actions } = node({ made: ['1'.repeat(64), NEW] });
  await actions.run(
    { kind: 'beside', folder: '/deploy/foo', project: 'foo', old: [OLD], scale: { web: 2 } },
    options,
  );
  expect(calls).toEqual(['{"web":2}', 'stop new', 'remove new', '{"web":2}']);
});

it('routes requests to the new container by its ID, until the undo', async () => {
  const { did: calls, actions } = node();
  const action: Action = {
    kind: 'stand-in',
    ...appFields,
    ct: { web: 'foo-web-1', gone: 'foo-gone-1' },
    index: 7,
  };
  await actions.run(action, options);
  await actions.undo(action, undefined, options);
  const { name } = appFields;
  expect(calls).toEqual([`${name} {"names":{"foo-web-1":["${'b'.repeat(12)}"]},"after":7}`, `${name} null`]);
});

it('removes the old container once it is drained, and gives its name to the new one', async () => {
  const { did: calls, actions } = node();
  const action: Action = { kind: 'retire', ...appFields, ct: { web: 'foo-web-1' }, index: 7 };
  await actions.run(action, options);
  // The peer may have restarted and lost the replacements, so it sets them again.
  const replacementCall = `${appFields.name} {"names":{"foo-web-1":["${'b'.repeat(12)}"]},"after":7}`;
  const expected = [
    replacementCall,
    'idle',
    'stop old',
    'remove old',
    'new is foo-web-1',
    `${appFields.name} null`,
  ];
  expect(calls.splice(0)).toEqual(expected);
  // A peer that recovers the operation runs the step again.
  await actions.run(action, options);
  expect(calls).toEqual([replacementCall, 'idle', `${appFields.name} null`]);
});

it('runs pre_stop of the old container before its stop, and returns a failure as a warning', async () => {
  const { did: calls, actions } = node({ hasPreStop: true });
  const action: Action = { kind: 'retire', ...appFields, ct: { web: 'foo-web-1' }, index: 7 };
  expect(preStopWarningsOf(await actions.run(action, options), 'n1')).toEqual([
    aWarning('hook-failed', {
      node: 'n1',
      subject: 'foo-web-1',
      message: expect.stringContaining('exit status 1'),
    }),
  ]);
  expect(calls.slice(1, 5)).toEqual(['idle', 'pre_stop old', 'stop old', 'remove old']);
});

it('stops nothing if Caddy does not load the new routes', async () => {
  const { did: calls, actions } = node({ answers: false });
  const action: Action = { kind: 'retire', ...appFields, ct: { web: 'foo-web-1' }, index: 7 };
  await expect(actions.run(action, options)).rejects.toMatchObject({
    code: 'unavailable',
    message: `Caddy on this node did not load the sites of ${appFields.name} within 0.02 s.`,
  });
  expect(calls).toEqual([]);
});
