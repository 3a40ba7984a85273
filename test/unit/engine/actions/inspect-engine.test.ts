import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import type { ActionOptions } from '../../../../src/engine/actions/action.ts';
import { inspectStep } from '../../../../src/engine/actions/inspect.ts';
import type { Problem } from '../../../../src/lib/problem.ts';
import { createWarning } from '../../../../src/lib/warnings.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { aWarning } from '../../../support/warnings.ts';

const config = { services: { web: { volumes: [{ type: 'volume', volume: { subpath: 'a' } }] } } };

function inspectOn(version: string, api: string, isOld: boolean) {
  const compose = {
    config: async (_dir: string, _project: string, options: { onWarning(warning: Problem): void }) => {
      options.onWarning(createWarning('variable-unset', { message: 'A is not set.' }));
      return config;
    },
  };
  const deps = { compose, engine: { version: async () => ({ version, api }) }, driver: 'ours' };
  const step = { kind: 'inspect', folder: tmpdir(), project: 'foo', commit: 'c', isOld } as const;
  const options = { signal: new AbortController().signal } as ActionOptions;
  return inspectStep.run(deps as unknown as StepFakes, step, options);
}

const message =
  'This node has Docker Engine 20.10.24, but service web: `volumes.volume.subpath` needs Docker Engine 26 or later.';

it("rejects a new commit with a key that the node's engine would ignore", async () => {
  await expect(inspectOn('20.10.24', '1.41', false)).rejects.toMatchObject({ code: 'refused', message });
});

it('only warns about an unsupported key if the commit has already run', async () => {
  expect(await inspectOn('20.10.24', '1.41', true)).toMatchObject({
    warningDetails: expect.arrayContaining([aWarning('engine-too-old', { message })]),
  });
});

it("accepts the key on a recent engine, and passes compose's warnings on to the plan", async () => {
  expect(await inspectOn('26.1.5', '1.45', false)).toMatchObject({
    warnings: [expect.stringContaining('No service has a `CADDYFILE`'), 'A is not set.'],
    warningDetails: [aWarning('no-routes'), aWarning('variable-unset')],
  });
});
