import { expect, it } from 'vitest';
import { refusalIn } from '../../../src/proxy/caddy/admin.ts';

const log = (level: string, more: object) => JSON.stringify({ level, ts: 1797902388.3, ...more });
const info = log('info', { msg: 'using config from stdin' });

it.each([
  [
    'older versions',
    [info, 'Error: -:2: unrecognized directive: nope'],
    'Error: -:2: unrecognized directive: nope',
  ],
  [
    'newer ones',
    [info, log('error', { msg: '-:2: unrecognized directive: nope' })],
    '-:2: unrecognized directive: nope',
  ],
  [
    'with the cause apart',
    [
      log('warn', { msg: 'not formatted' }),
      log('error', { msg: 'loading', error: 'no such file', file: '-' }),
    ],
    'loading: no such file',
  ],
  ['where it did not get to it', ['', info, 'exec: "caddy": not found', ''], 'exec: "caddy": not found'],
  ['that say nothing', [info], 'no reason was given'],
])("a refusal has Caddy's own words: %s", (_, lines, said) => {
  expect(refusalIn(lines.join('\n'))).toBe(said);
});
