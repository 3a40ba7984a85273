import { expect, it } from 'vitest';
import { assertMachineKind } from '../../../lab/settings.ts';

it('takes machines of a Debian release, with one of the two kinds of image store', () => {
  for (const store of ['graph', 'containerd']) assertMachineKind({ debian: 'forky', store });
});

it.each([
  [{ debian: 'forky main', store: 'graph' }, 'COVEY_LAB_DEBIAN has the invalid value "forky main"'],
  [{ debian: '../x', store: 'graph' }, 'COVEY_LAB_DEBIAN has the invalid value "../x"'],
  [{ debian: 'forky', store: 'overlay2' }, 'COVEY_LAB_STORE has the invalid value "overlay2"'],
])('refuses %j', (kind, message) => {
  expect(() => assertMachineKind(kind)).toThrow(message);
});
