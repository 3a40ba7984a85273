import { expect, it } from 'vitest';
import { assertMachineKind } from '../../../lab/settings.ts';

const DEFAULTS = { debian: 'trixie', ubuntu: '', store: 'graph', origin: 'any' };

it.each([{}, { debian: 'forky', store: 'containerd' }, { ubuntu: 'noble', origin: 'official' }])(
  'accepts the machine kind %j',
  (kind) => {
    expect(() => assertMachineKind({ ...DEFAULTS, ...kind })).not.toThrow();
  },
);

it.each([
  [{ debian: 'forky main' }, 'COVEY_LAB_DEBIAN has the invalid value "forky main"'],
  [{ debian: '../x' }, 'COVEY_LAB_DEBIAN has the invalid value "../x"'],
  [{ ubuntu: '24.04' }, 'COVEY_LAB_UBUNTU has the invalid value "24.04"'],
  [{ store: 'overlay2' }, 'COVEY_LAB_STORE has the invalid value "overlay2"'],
  [{ origin: 'oficial' }, 'COVEY_LAB_IMAGES has the invalid value "oficial"'],
])('rejects the machine kind %j', (kind, message) => {
  expect(() => assertMachineKind({ ...DEFAULTS, ...kind })).toThrow(message);
});
