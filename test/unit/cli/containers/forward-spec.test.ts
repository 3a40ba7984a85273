import { expect, test } from 'vitest';
import { parseForwardSpec } from '../../../../src/cli/containers/port-forward.ts';

test.each([
  ['db:5432', { localPort: 5432, service: 'db', port: 5432 }],
  ['15432:db:5432', { localPort: 15_432, service: 'db', port: 5432 }],
  ['0:my_db-2:80', { localPort: 0, service: 'my_db-2', port: 80 }],
])('parses the port forward %s', (text, expected) => {
  expect(parseForwardSpec(text)).toEqual(expected);
});

test.each(['', 'db', '5432', 'db:', ':80', 'db:0', 'db:65536', '70000:db:80', 'db:80:80', 'db:53/udp'])(
  'rejects the port forward %j',
  (text) => {
    expect(() => parseForwardSpec(text)).toThrow(expect.objectContaining({ code: 'invalid' }));
  },
);
