import { expect, test } from 'vitest';
import { portsVerdict } from '../../../src/workflows/domain-steps.ts';

const PUBLIC = '192.0.2.1';

test.each([
  [PUBLIC, 'open', 'open', 'timeout', 'failed', 'from this machine, but is open to n1'],
  [PUBLIC, 'open', 'timeout', 'timeout', 'failed', 'Port 80 of 192.0.2.1 (n2) does not respond'],
  [PUBLIC, 'timeout', 'open', 'open', 'ok', 'Ports 80 and 443 are open on 192.0.2.1 (n2) from this machine.'],
  [PUBLIC, 'untested', 'open', 'timeout', 'failed', 'Port 443'],
  [PUBLIC, 'open', '', '', 'ok', 'only n1 tested'],
  [PUBLIC, 'refused', '', '', 'failed', 'refuses connections from n1'],
  ['2001:db8::1', 'open', 'untested', 'untested', 'ok', 'only n1 tested'],
  ['2001:db8::1', 'untested', 'untested', 'untested', 'warning', 'Cannot test 2001:db8::1'],
  ['10.0.0.1', 'open', 'timeout', 'timeout', 'ok', 'only n1 tested'],
  ['10.0.0.1', 'open', 'open', 'timeout', 'failed', 'Port 443'],
])(
  '%s, which is %s for the node and "%s", "%s" for the client, is %s',
  (address, fromNode, http, https, state, text) => {
    const ports = [
      { address, node: 'n2', port: 80, fromNode, fromClient: http },
      { address, node: 'n2', port: 443, fromNode, fromClient: https },
    ];
    expect(portsVerdict(ports, 'n1')).toMatchObject({ state, message: expect.stringContaining(text) });
  },
);
