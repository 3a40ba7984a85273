// Shows that the probes of `random-access.test.ts` detect leaks, on the real nodes of a release that has two.
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { RELEASES, removeMachines, upAtRelease } from '../../../lab/releases.ts';
import { NODES } from '../../e2e/support.ts';
import { firstDeploy, hostOf, protect, removeDomains, type Step } from './random-access/operations.ts';
import { runSequence, useClients } from './random-access/sequence.ts';

const LAB_OPTIONS = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };
const SETUP_TIMEOUT_MS = 20 * 60_000;

beforeAll(() => upAtRelease(RELEASES['0.5.0'], NODES.length, LAB_OPTIONS), SETUP_TIMEOUT_MS);
afterAll(async () => {
  await removeMachines(LAB_OPTIONS);
  await lab.up(NODES.length, LAB_OPTIONS);
}, SETUP_TIMEOUT_MS);
const clients = useClients();

it('on 0.5.0, a neighbor reaches the containers, and the removal of a protected domain opens its port', async () => {
  const steps: Step[] = [
    (state) => firstDeploy(state, [hostOf(state)]),
    (state) => protect(state, '*', ['--sign-in']),
    (state) => removeDomains(state, state.hosts),
  ];
  const results = await runSequence(clients(), { seed: 0, steps, hasList: false });
  const [, whileProtected, afterRemoval] = results.map(({ growth }) => growth);
  expect(results.flatMap(({ differences }) => differences)).toEqual([]);
  expect(whileProtected).toContainEqual(
    expect.stringMatching(/^neighbor on node1 .*container 8000: gained web:8000$/),
  );
  expect(afterRemoval).toContainEqual(expect.stringMatching(/^stranger .*port 20000: gained web:8000$/));
});
