import { expect, it, test } from 'vitest';
import { testsByChange } from '../changed.ts';

const testsOf = await testsByChange();

test.each([
  ['src/lib/json.ts', 'unit', 'test/unit/cluster/gate.test.ts'],
  ['src/cli/status/apps.ts', 'integration', 'test/integration/cli/lists.test.ts'],
  ['src/proxy/applier.ts', 'proxies', 'test/integration/proxy/applier.test.ts'],
  ['web/facts.ts', 'unit', 'test/unit/web/facts.test.ts'],
  ['docs/reference/files.md', 'unit', 'test/unit/docs/'],
  ['proto/covey/v1/cluster.proto', 'unit', 'test/unit/proto/compatibility.test.ts'],
  ['proto/covey/v1/cluster.proto', 'integration', 'test/integration/peer/reflection.test.ts'],
  ['node/join.sh', 'integration', 'test/integration/cli/cluster.test.ts'],
])('a change to %s selects %s tests such as %s', (file, suite, expected) => {
  expect(testsOf([file]).get(suite)).toContain(expected);
});

it('a change to a page of the manual selects only the tests that always run', () => {
  const always = ['test/unit/docs/'];
  expect(Object.fromEntries(testsOf(['docs/reference/files.md']))).toEqual({
    unit: always,
    integration: [],
    proxies: [],
  });
});
