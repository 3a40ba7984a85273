import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { ExistingRecord } from '../../../../src/cluster/records.ts';
import { assertMaster, assertReplicas } from '../../../../src/engine/operations/placement.ts';

const existing = (slave: string | null): ExistingRecord => ({
  name: 'foo_m.1',
  index: 1,
  record: parseRecord('foo_m.1', JSON.stringify({ repo_url: 'u', branch: 'm', master: 'n1', slave })),
});

describe('assertMaster', () => {
  it.each<[string, ExistingRecord | undefined, string[], boolean, RegExp | undefined]>([
    ['accepts a new app', undefined, ['n2'], false, undefined],
    ['rejects a failover of a new app', undefined, ['n2'], true, /The app does not exist/],
    ['accepts a live master', existing('n2'), ['n1', 'n2'], false, undefined],
    [
      'rejects a failover from a live master',
      existing('n2'),
      ['n1', 'n2'],
      true,
      /^n1, the master of \S+, is alive\.$/,
    ],
    ['rejects a dead master', existing('n2'), ['n2'], false, /n1.*is down or unreachable/],
    ['accepts a failover from a dead master', existing('n2'), ['n2'], true, undefined],
  ])('%s', (_, app, live, fromReplica, problem) => {
    const check = () => assertMaster(app, live, { fromReplica });
    if (problem) expect(check).toThrow(problem);
    else expect(check).not.toThrow();
  });

  it('suggests a failover only if the app has a slave', () => {
    const hintOf = (slave: string | null) => {
      try {
        assertMaster(existing(slave), [], { fromReplica: false });
      } catch (thrown) {
        return (thrown as { hint: string }).hint;
      }
    };
    expect(hintOf('n2')).toContain('covey failover now ');
    expect(hintOf(null)).not.toContain('replica');
  });
});

describe('assertReplicas', () => {
  const replica = { snapshot: 'a@x', at: 1 };
  it('requires a replica of each retained volume', () => {
    expect(() => assertReplicas(existing('n2'), 'n2', ['a'], { a: replica })).not.toThrow();
    expect(() => assertReplicas(existing('n2'), 'n2', ['a', 'b'], { a: replica })).toThrow(
      /n2 has no copy of volume b/,
    );
  });

  it.each([
    ['n2', 'n3', /replica instead, with `--master n2`/],
    ['n2', 'n2', /Bring n1 back/],
    [null, 'n2', /Bring n1 back/],
  ])('suggests the next step for slave %s and requested master %s', (slave, master, hint) => {
    expect(() => assertReplicas(existing(slave), master, ['a'], {})).toThrow(
      expect.objectContaining({ code: 'refused', hint: expect.stringMatching(hint) }),
    );
  });
});
