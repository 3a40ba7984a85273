import { expect, it } from 'vitest';
import { assertMachineKind } from '../../../lab/settings.ts';

it('accepts a Debian release name with either image store', () => {
  for (const store of ['graph', 'containerd']) assertMachineKind({ debian: 'forky', store });
});

it.each([
  [{ debian: 'forky main', store: 'graph' }, 'COVEY_LAB_DEBIAN has the invalid value "forky main"'],
  [{ debian: '../x', store: 'graph' }, 'COVEY_LAB_DEBIAN has the invalid value "../x"'],
  [{ debian: 'forky', store: 'overlay2' }, 'COVEY_LAB_STORE has the invalid value "overlay2"'],
])('rejects the machine kind %j', (kind, message) => {
  expect(() => assertMachineKind(kind)).toThrow(message);
});
