import { expect, it } from 'vitest';
import type { Container } from '../../../../src/docker/containers.ts';
import type { ActionOptions } from '../../../../src/engine/actions/action.ts';
import { commandStep } from '../../../../src/engine/actions/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';

const options = { signal: new AbortController().signal } as ActionOptions;
const commandFields = { service: 'db', command: ['dump'] };
const action = {
  ...({ kind: 'command', project: 'shop', name: 'The dump', ...commandFields } as const),
  ends: { name: 'The end', service: 'db', command: ['unlock'] },
};

function node(outcome: { exitCode: number; stdout?: string } | CoveyError, service = 'db') {
  const ran: string[] = [];
  const engine = {
    containers: async () => [{ id: 'c1', service, state: 'running', oneOff: false } as Container],
    exec: async (id: string, argv: readonly string[]) => {
      ran.push([id, ...argv].join(' '));
      if (outcome instanceof CoveyError) throw outcome;
      return { stdout: '', stderr: '', ...outcome };
    },
  };
  const compose = { redactor: async () => (text: string) => text.replaceAll('horse', 'HIDDEN') };
  return { ran, deps: { engine, compose } as unknown as StepFakes };
}

it('runs the command in its service, and runs the end command on an undo', async () => {
  const { deps, ran } = node({ exitCode: 0 });
  await commandStep.run(deps, action, options);
  expect(await commandStep.undo?.(deps, action, undefined, options)).toEqual([]);
  expect(ran).toEqual(['c1 dump', 'c1 unlock']);
});

it('fails if the command fails or its service is not running', async () => {
  const { deps } = node({ exitCode: 2, stdout: 'no such role' });
  await expect(commandStep.run(deps, action, options)).rejects.toThrow(
    'The dump exited with 2.\n    no such role',
  );
  await expect(commandStep.run(node({ exitCode: 0 }, 'web').deps, action, options)).rejects.toThrow(
    'The dump cannot run, because service db is not running on this node.',
  );
});

it('reports a failed end command as a remark, and fails the undo only if Docker is unavailable', async () => {
  const { deps } = node({ exitCode: 1 });
  expect(await commandStep.undo?.(deps, action, undefined, options)).toEqual([
    'could not take the app out of its backup state: The end exited with 1. There was no output.',
  ]);
  const withoutDocker = node(new CoveyError('unavailable', 'Docker is away'));
  await expect(commandStep.undo?.(withoutDocker.deps, action, undefined, options)).rejects.toThrow(
    'Docker is away',
  );
});

it("removes the values of the release's variables from the output of both commands", async () => {
  const { deps } = node({ exitCode: 1, stdout: 'wrong password horse' });
  const withVariables = { ...action, variablesOf: '/deploy/shop-1' };
  await expect(commandStep.run(deps, withVariables, options)).rejects.toThrow('wrong password HIDDEN');
  expect(await commandStep.undo?.(deps, withVariables, undefined, options)).toEqual([
    expect.stringContaining('wrong password HIDDEN'),
  ]);
});

it('removes a value that the limit of the output would cut', async () => {
  const { deps } = node({ exitCode: 1, stdout: `horse${'.'.repeat(1_997)}` });
  const withVariables = { ...action, variablesOf: '/deploy/shop-1' };
  await expect(commandStep.run(deps, withVariables, options)).rejects.toThrow(/ DEN\.+$/);
});
