import { expect, it, vi } from 'vitest';
import type { Container, Engine } from '../../../src/docker/engine.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'foo', fence: 1, operation: 'o' },
};

it('the undo of start stops all containers in parallel with a short grace period', async () => {
  const calls: string[] = [];
  const all = ['a', 'b'].map((id) => ({ id, service: id, dependsOn: [] as string[] }) as Container);
  const stopping = new Set<string>();
  const engine: Partial<Engine> = {
    containers: async () => all,
    stopContainer: async (id, { graceSeconds } = {}) => {
      if (graceSeconds === undefined) return;
      stopping.add(id);
      await vi.waitFor(() => expect(stopping.size).toBe(2));
      calls.push(`stop ${id} ${graceSeconds}`);
    },
    removeContainer: async (id) => void calls.push(`remove ${id}`),
    volumes: async () => [],
  };
  const { undo } = actionsWith({ engine, dockerConfig: '' } as unknown as StepFakes);
  await undo({ kind: 'start', folder: '/deploy/foo', project: 'foo', newVolumes: [] }, undefined, options);
  expect(calls.sort()).toEqual(['remove a', 'remove b', 'stop a 2', 'stop b 2']);
});
