import { resolve } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { suggestForConnection, withConnectionFlags } from '../../../src/cli/suggestions.ts';

afterEach(() => suggestForConnection({}));

it('adds every peer and TLS flag, with quoted absolute paths', () => {
  suggestForConnection({ peer: ['a:1', 'b:2'], ca: '/my ca.pem', cert: 'c.pem', key: '/k', insecure: true });
  expect(withConnectionFlags('Run `covey app list`.')).toBe(
    `Run \`covey --peer a:1 --peer b:2 --ca '/my ca.pem' --cert ${resolve('c.pem')} --key /k --insecure app list\`.`,
  );
});

it('adds the flags behind a pipe, and not to a command that selects its own cluster', () => {
  suggestForConnection({ cluster: 'club' });
  expect(withConnectionFlags('`ssh-keyscan h | covey cluster config set a` or `covey login n1`')).toBe(
    '`ssh-keyscan h | covey --cluster club cluster config set a` or `covey login n1`',
  );
});

it('adds the flags to both commands of a pipeline, and not to a command for another machine', () => {
  suggestForConnection({ peer: ['n1'] });
  expect(
    withConnectionFlags(
      '`(covey cluster config show a; true) | covey cluster config set a`, `covey cluster rejoin`',
    ),
  ).toBe(
    '`(covey --peer n1 cluster config show a; true) | covey --peer n1 cluster config set a`, `covey cluster rejoin`',
  );
});

it.each(['covey_0123456789ab_0123456789abcdef', '-----BEGIN PRIVATE KEY-----\nmade-up'])(
  'does not repeat the secret %j that was passed in place of a file',
  (key) => {
    suggestForConnection({ key });
    expect(withConnectionFlags('`covey app list`')).toBe('`covey --key FILE app list`');
  },
);
