import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  createTextFilter,
  indexPhrases,
  loadProgramPhrases,
} from '../../../../src/cli/report/text-filter.ts';
import { singleLine, withOutput } from '../../../../src/lib/output-block.ts';

const SOURCE = [
  "const roles = ['admin', 'postgres'];",
  `log(\`Cannot renew the app's lease: \${cause}\`);`,
  `fail(\`The step "\${title}" failed on \${node}.\`, { hint: 'Try the door again.' });`,
  `fail(\`\${label} exited with status \${status}.\`);`,
  `fail(\`\${node} did not respond within \${seconds} s.\`);`,
].join('\n');
const filter = createTextFilter(indexPhrases([SOURCE]), ['shop', 'node1', '10.0.0.1', '']);

it.each([
  ['', ''],
  ["Cannot renew the app's lease: connect ECONNREFUSED 10.0.0.1:8500", null],
  ['node1 (10.0.0.1:7700) did not respond within 2.5 s.', null],
  ['shop on node1: no space left on device', null],
  ['The step "psql -p hunter2" failed on node1.', 'The step … failed on node1.'],
  ['backup.sh exited with status 3.', '… exited with status 3.'],
  ["Cannot renew the app's lease: https://hooks.example.com/T0/B1", "Cannot renew the app's lease: …"],
  ['failed on 10.0.0.2:5432', 'failed on …'],
])('filters the message %j', (message, expected) => {
  expect(filter(message)).toBe(expected ?? message);
});

it.each([
  ['a short value', 'x7'],
  ['a number', '4711'],
  ['a single word of the program', 'admin'],
  ['a part of a phrase', 'the door'],
  ['a passphrase', 'the cat in a hat'],
  ['a value that starts with a name', 'shop-2024'],
  ['a name with symbols', '#shop$'],
  ['punctuation', '?!'],
  ['several lines', 'first\nsecond'],
  ['an escaped value', JSON.stringify('a "b"\nc')],
])('omits %s', (_, value) => {
  expect(filter(value)).toBe('…');
});

it('omits quoted output even if it consists of phrases and names', () => {
  const message = withOutput('shop exited with status 1.', 'Try the door again.\nnode1 512 MiB');
  expect(filter(message)).toBe('shop exited with status 1.');
  expect(filter(singleLine(message))).toBe('shop exited with status 1. …');
});

it('omits any generated value that is inserted into a message', async () => {
  await fc.assert(
    fc.property(fc.stringMatching(/^[!-~]{0,12}[0-9][A-Z][!-~]{0,12}$/), (value) => {
      expect(filter(`The step "${value}" failed on node1.`)).toBe('The step … failed on node1.');
    }),
  );
});

it("reads the phrases of covey's own messages", async () => {
  const real = createTextFilter(await loadProgramPhrases(), []);
  expect(real('Cannot watch the records in Consul: correct horse battery staple')).toBe(
    'Cannot watch the records in Consul: …',
  );
  for (const value of [
    'password',
    'secret',
    'postgres',
    'changeme',
    'true',
    'admin admin',
    'my secret password',
  ])
    expect(real(value)).toBe('…');
}, 30_000);
