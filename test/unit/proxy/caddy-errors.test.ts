import { expect, it } from 'vitest';
import { parseCaddyError } from '../../../src/proxy/caddy/admin.ts';

const log = (level: string, more: object) => JSON.stringify({ level, ts: 1797902388.3, ...more });
const info = log('info', { msg: 'using config from stdin' });

it.each([
  [
    'an older version',
    [info, 'Error: -:2: unrecognized directive: nope'],
    'Error: -:2: unrecognized directive: nope',
  ],
  [
    'a newer version',
    [info, log('error', { msg: '-:2: unrecognized directive: nope' })],
    '-:2: unrecognized directive: nope',
  ],
  [
    'a log entry with a separate cause',
    [
      log('warn', { msg: 'not formatted' }),
      log('error', { msg: 'loading', error: 'no such file', file: '-' }),
    ],
    'loading: no such file',
  ],
  ['a command that did not start', ['', info, 'exec: "caddy": not found', ''], 'exec: "caddy": not found'],
  ['a run that printed no error', [info], 'no reason was given'],
])("extracts Caddy's error from the output of %s", (_, lines, expected) => {
  expect(parseCaddyError(lines.join('\n'))).toBe(expected);
});
