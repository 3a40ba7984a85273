import { expect, it } from 'vitest';
import type { ActionOptions } from '../../../../src/engine/actions/action.ts';
import { withRedactedOutput } from '../../../../src/engine/actions/table.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const release = { kind: 'health', folder: '/deploy/shop-1', project: 'shop' };
const hidesHorse = async () => (text: string) => text.replaceAll('horse', 'HIDDEN');

async function failWithLog(action: object, redactorOf: Parameters<typeof withRedactedOutput>[0]) {
  const lines: string[] = [];
  const report = (line: string) => void lines.push(line);
  const options = { signal: new AbortController().signal, report } as ActionOptions;
  const error = await withRedactedOutput(redactorOf, action, options, async (stepOptions) => {
    stepOptions.report('using horse');
    throw new CoveyError('failed', 'db rejects horse', { hint: 'Retry.' });
  }).catch((thrown) => thrown);
  return { lines, error };
}

it("removes the values of a release's variables from a step's output and from its error", async () => {
  expect(await failWithLog(release, hidesHorse)).toMatchObject({
    lines: ['using HIDDEN'],
    error: { code: 'failed', message: 'db rejects HIDDEN', hint: 'Retry.' },
  });
});

it('runs a step that has no release', async () => {
  expect((await failWithLog({ kind: 'command' }, hidesHorse)).lines).toEqual(['using horse']);
});

it('runs the step if the variables cannot be read, so that such a release can be replaced', async () => {
  const unreadable = () => Promise.reject(new CoveyError('not-found', 'The variables are missing.'));
  expect((await failWithLog(release, unreadable)).lines).toEqual([
    expect.stringContaining('The variables are missing.'),
    'using horse',
  ]);
});
