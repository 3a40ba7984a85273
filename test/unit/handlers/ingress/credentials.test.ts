import { expect, test } from 'vitest';
import { credentialRedactor } from '../../../../src/handlers/ingress/credentials.ts';

test.each(['c0ffee+47/11=', 'c0ffee%2B47%2F11%3D'])(
  'redacts a credential that is printed as %s',
  (printed) => {
    const redacted = credentialRedactor({ AUTH_TOKEN: 'c0ffee+47/11=' })(`403 for /api/${printed}/records`);
    expect(redacted).toMatch(/^403 for \/api\/.+\/records$/);
    expect(redacted).not.toContain('c0ffee');
  },
);
