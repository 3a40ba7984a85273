import { describe, expect, it } from 'vitest';
import { planCopies } from '../../../../../src/handlers/containers/isolated-copies/linked-apps.ts';

const linkTo = (app: string, port = 5432) => ({ app, port, service: 'db', host: `db.${app}.internal` });

function plan(records: Record<string, object>) {
  const find = (name: string) => records[name] && { name, record: records[name] };
  return planCopies(find('shop'), ({ app }) => find(app));
}

describe('planCopies', () => {
  it('copies a shared target once, before both of its clients', () => {
    const { main, targets } = plan({
      shop: { links: [linkTo('search'), linkTo('pg')] },
      search: { links: [linkTo('pg')] },
      pg: {},
    });
    expect(targets.map(({ app }) => app.name)).toEqual(['pg', 'search']);
    const [pg, search] = targets;
    expect(main.outgoing.map(({ network }) => network)).toEqual([search.project, pg.project]);
    expect(search.outgoing).toEqual([{ host: 'db.pg.internal', ports: [5432], network: pg.project }]);
    expect(new Set([main, ...targets].map(({ project }) => project)).size).toBe(3);
  });

  it('relays exactly the linked ports of a service', () => {
    const { main } = plan({ shop: { links: [linkTo('pg'), linkTo('pg', 6432)] }, pg: {} });
    expect(main.outgoing).toMatchObject([{ ports: [5432, 6432] }]);
  });

  it.each([
    ['no longer exists', { shop: { links: [linkTo('pg')] } }],
    ["is not the tenant's", { shop: { owner: 'ann', links: [linkTo('pg')] }, pg: {} }],
    ["is a tenant's", { shop: { links: [linkTo('pg')] }, pg: { owner: 'ann' } }],
  ])('does not copy a target that %s', (_, records) => {
    expect(plan(records)).toMatchObject({ targets: [], main: { outgoing: [], missingTargets: ['pg'] } });
  });

  it('omits the link that closes a cycle', () => {
    const { targets } = plan({ shop: { links: [linkTo('pg')] }, pg: { links: [linkTo('shop')] } });
    expect(targets).toMatchObject([{ outgoing: [], missingTargets: ['shop'] }]);
  });
});
