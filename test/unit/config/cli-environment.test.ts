import { expect, test } from 'vitest';
import { isPlainTerminal, loadCliEnvironment } from '../../../src/config/cli-environment.ts';

const defaults = { cluster: '', peers: [], tlsDir: '', token: '', stateDir: '/var/lib/covey', configDir: '' };

test.each([
  [{}, defaults],
  [
    { COVEY_PEERS: 'a:1, b:2', COVEY_TLS_DIR: '/t', COVEY_CLUSTER: 'office', HOME: '/home/alice' },
    { ...defaults, cluster: 'office', peers: ['a:1', 'b:2'], tlsDir: '/t', configDir: '/home/alice/.covey' },
  ],
  [{ COVEY_TOKEN: 'covey_1' }, { ...defaults, token: 'covey_1' }],
])('reads the CLI settings from the environment %j', (env, expected) => {
  expect(loadCliEnvironment(env)).toEqual(expected);
});

test.each([
  [{ TERM: 'xterm-256color' }, false],
  [{ TERM: 'dumb' }, true],
  [{ TERM: '' }, true],
  [{}, true],
])('with the environment %o, isPlainTerminal returns %s', (env, isPlain) => {
  expect(isPlainTerminal(env)).toBe(isPlain);
});
