import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { stepKinds } from '../../../../src/engine/actions/table.ts';
import type { ActionKind, Plan } from '../../../../src/engine/plan.ts';
import { type App, type Case, full, identity, NODES, plan } from './cases.ts';

describe('every deploy plan', () => {
  const names = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd'), { maxLength: 3 });
  const app = (master: string): fc.Arbitrary<App> =>
    fc.record({
      master: fc.constant(master),
      slave: fc.option(fc.constantFrom(...NODES.filter((node) => node !== master))),
      volumes: names,
      urls: fc.uniqueArray(fc.constantFrom('http://a', 'http://b')),
      caddyfile: fc.constantFrom('', 'http://a {\n reverse_proxy foo-web-1\n}'),
    });
  const cases: fc.Arbitrary<Case> = fc.constantFrom(...NODES).chain(
    (master) =>
      fc.record({
        before: fc.option(fc.constantFrom(...NODES).chain(app), { nil: undefined }),
        after: app(master),
        update: fc.boolean(),
        script: fc.boolean(),
        live: fc.subarray(NODES),
        coordinator: fc.constantFrom(...NODES),
        held: names.map(full),
        inMaintenance: fc.boolean(),
        running: fc.boolean(),
        holding: fc.subarray(NODES),
        creating: fc.boolean(),
      }) as fc.Arbitrary<Case>,
  );
  // Both masters must be alive, or there would be no plan.
  const plans = cases.map((some) => {
    const masters = [some.after.master, ...(some.before ? [some.before.master] : [])];
    const each = { ...some, live: [...new Set([...(some.live ?? []), ...masters])] };
    return { each, plan: plan(each) };
  });
  const forAllPlans = (predicate: (plan: Plan, each: Case) => void) =>
    fc.assert(fc.property(plans, ({ plan, each }) => predicate(plan, each)));

  it('has unique step IDs that consist of the kind and the node', async () => {
    await forAllPlans(({ steps }) => {
      expect(new Set(steps.map(({ id }) => id)).size).toBe(steps.length);
      for (const { id, node, action } of steps)
        expect(id.replace(/-(first|ready)@/, '@')).toBe(`${action.kind}@${node}`);
    });
  });

  it('marks exactly the steps that follow the commit', async () => {
    await forAllPlans(({ steps }) => {
      const commit = steps.findIndex(({ action }) => action.kind === 'commit');
      expect(steps.map(({ afterCommit }) => afterCommit)).toEqual(steps.map((_, index) => index > commit));
      expect(steps[commit + 1]?.action.kind).toBe('acknowledge');
      expect(steps.filter(({ action }) => action.kind === 'commit')).toHaveLength(1);
    });
  });

  it('can undo every step before the commit that stops or writes anything', async () => {
    const undoable = stepKinds.flatMap(({ schema, undo }) => (undo ? [schema.shape.kind.value] : []));
    // These steps change nothing that is running or stored.
    const harmless = new Set<ActionKind>(['check', 'health', 'commit', 'send']);
    await forAllPlans(({ steps }) => {
      const kinds = steps.filter(({ afterCommit }) => !afterCommit).map(({ action }) => action.kind);
      for (const kind of kinds) {
        if (!harmless.has(kind)) expect(undoable).toContain(kind);
      }
    });
  });

  it('builds and validates before it stops anything, and cleans up only after the commit', async () => {
    await forAllPlans(({ steps }) => {
      const at = (kind: ActionKind) => steps.findIndex(({ action }) => action.kind === kind);
      if (at('stop') >= 0) {
        expect(at('build')).toBeLessThan(at('stop'));
        expect(at('check')).toBeLessThan(at('stop'));
        expect(at('stop')).toBeLessThan(at('start'));
      }
      for (const { action, afterCommit } of steps)
        if (action.kind === 'clear') expect(afterCommit).toBe(true);
    });
  });

  it('holds requests directly before the stop, after all slow steps', async () => {
    await forAllPlans(({ steps }, { inMaintenance }) => {
      const kinds = steps.map(({ action }) => action.kind);
      const at = kinds.indexOf('hold');
      expect(kinds.includes('drain')).toBe(at >= 0);
      if (at < 0) return;
      expect(inMaintenance).toBe(false);
      expect(kinds.slice(at, at + 3)).toEqual(['hold', 'drain', 'stop']);
      for (const long of ['build', 'check', 'fetch', 'create'] as const)
        expect(kinds.indexOf(long)).toBeLessThan(at);
      // They are undone in reverse on one node, so the app restarts before the requests are
      // released.
      expect(new Set(steps.slice(at, at + 3).map(({ node }) => node)).size).toBe(1);
    });
  });

  it('never removes anything that the new record names', async () => {
    await forAllPlans(({ steps }, { before, after }) => {
      const retainedNodes = new Set([after.master, after.slave]);
      for (const { node, action } of steps) {
        if (action.kind !== 'clear' || !retainedNodes.has(node)) continue;
        expect(action.folder).toBe(`/deploy/${identity.name}-new`);
        // A master that becomes the slave keeps snapshots, but no live volumes.
        if (node === before?.master && node !== after.master) continue;
        expect(action.everything).toBe(false);
        for (const removed of action.volumes) expect(full(after.volumes)).not.toContain(removed);
      }
    });
  });

  it('has no step on a dead node, except for the requested slave', async () => {
    await forAllPlans(({ steps }, { live = [], after, coordinator }) => {
      for (const { node } of steps) expect([...live, after.slave, coordinator]).toContain(node);
    });
  });
});
