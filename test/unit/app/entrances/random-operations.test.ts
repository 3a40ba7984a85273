// Applies random operations to an app, and works out what each client can reach from the compose file, the
// settings and the rules alone. It uses neither the list of entrances nor the check to judge the result.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { accessOf } from '../../../../src/app/entrances/access.ts';
import { entrancesAt, listEntrances } from '../../../../src/app/entrances/list.ts';
import { asCoveyError } from '../../../../src/lib/errors.ts';
import { rulesForPath } from '../../../../src/render/protection.ts';
import { publish, routeApp } from '../../../support/routed-app.ts';
import * as simulated from '../../../support/simulated-app.ts';

const SEED = Number(process.env.COVEY_SEED ?? 120);
const SEQUENCES = Number(process.env.COVEY_SEQUENCES ?? 2_000);

const CLIENTS = {
  stranger: { has: [] },
  office: { has: ['office'] },
  vpn: { has: ['vpn'] },
  viewer: { has: ['sign-in'] },
  customer: { has: ['secret'] },
  'customer in the office': { has: ['office', 'secret'] },
  'viewer in the office': { has: ['office', 'sign-in'] },
};
const PATHS = ['/', '/admin', '/admin/hook', '/hook', '/hook-admin', '/v1', '/v1/admin'];
const HOSTS = ['a.test', 'b.test', 'c.test'];
const MAPPINGS = {
  web: ['8080:80', '9090:80', '10.0.0.1:8081:80', '8443:8443'],
  api: ['3000:3000', '3001:3000'],
  db: ['5432:5432', '15432:5432', '10.0.0.1:25432:5432'],
};
const PORTS = [8080, 9090, 8081, 8443, 3000, 3001, 5432, 15432, 25432];

/** An edit can rename `web` to `front`. It is still the same service. */
const identityOf = (service: string) => (service === 'front' ? 'web' : service);
const webNameOf = ({ services }) => ('front' in services ? 'front' : 'web');

function satisfies({ has }, rule): boolean {
  const isListed = (rule.from ?? []).some((address) => has.includes(address));
  const hasCredentials = rule.port === undefined && has.includes(rule.password_hash ?? 'sign-in');
  return rule.requires_both ? isListed && hasCredentials : isListed || hasCredentials;
}

const summaries = new Map();

function summaryOf({ services, record: { settings } }) {
  const key = JSON.stringify([services, settings]);
  if (!summaries.has(key)) summaries.set(key, routeApp(services, { settings }).summary);
  return summaries.get(key);
}

/** Returns each attempt of each client. `what` is a path of a container's port, or the port itself. */
function attemptsOn(app, { hasPorts = true } = {}) {
  const { sites, ports } = summaryOf(app);
  const { protection = [], port_protection: portRules = [] } = app.record;
  const attempts = [];
  for (const [name, client] of Object.entries(CLIENTS)) {
    const add = (via, service, port, path, isAdmitted) =>
      attempts.push({
        via,
        client,
        service,
        isAdmitted,
        what: `${name} -> ${identityOf(service)}:${port}${path}`,
      });
    const urls = sites.map((site) => ({ ...site, url: new URL(site.url) }));
    for (const host of new Set(urls.map(({ url }) => url.hostname)))
      for (const path of PATHS) {
        const [site] = urls
          .filter(
            ({ url }) => url.hostname === host && `${path}/`.startsWith(url.pathname.replace(/\/?$/, '/')),
          )
          .toSorted((a, b) => b.url.pathname.length - a.url.pathname.length);
        const isAdmitted = rulesForPath(protection, host, path).every((rule) => satisfies(client, rule));
        if (site) add(`${host}${path}`, site.service, site.port, path, isAdmitted);
      }
    for (const { service, published, target, reach } of hasPorts ? ports : []) {
      const isOpen = reach === 'every-node' || reach === 'master';
      const rule = reach === 'every-node' && portRules.find(({ port }) => port === Number(published));
      for (const path of isOpen ? ['', ...PATHS] : [''])
        add(published, service, target, path, isOpen && (!rule || satisfies(client, rule)));
    }
  }
  return attempts;
}

const grantedIn = (attempts) =>
  new Set(attempts.filter(({ isAdmitted }) => isAdmitted).map(({ what }) => what));

const host = fc.constantFrom(...HOSTS);
const port = fc.constantFrom(...PORTS);
const site = fc
  .tuple(fc.constantFrom('*', ...HOSTS), fc.constantFrom('', '', '/admin', '/v1', '/hook'))
  .map((parts) => parts.join(''));
const terms = fc.constantFrom(
  { id: 'sign-in', adds: true },
  { id: 'password', password_hash: 'secret', adds: true },
  { id: 'office', password_hash: '!', from: ['office'], adds: true },
  { id: 'either', from: ['vpn'], adds: true },
  { id: 'both', password_hash: 'secret', from: ['office'], requires_both: true, adds: true },
  { id: 'exception', password_hash: '!', from: ['vpn'] },
  { id: 'public', password_hash: '!', public: true },
);
const edit = fc
  .constantFrom(...Object.keys(MAPPINGS))
  .chain((service) =>
    fc.record({ service: fc.constant(service), mappings: fc.subarray(MAPPINGS[service], { maxLength: 2 }) }),
  );
const kind = (name: string, fields = {}) => fc.record({ kind: fc.constant(name), ...fields });
const weighted = (weight: number, arbitrary) => ({ weight, arbitrary });
const operation = fc.oneof(
  weighted(4, kind('edit', { edit })),
  weighted(4, kind('add', { host, path: fc.constantFrom('', '', '/v1'), toApi: fc.boolean() })),
  weighted(3, kind('remove', { index: fc.nat(2) })),
  weighted(4, kind('protect', { site, terms })),
  weighted(2, kind('protect port', { port })),
  weighted(3, kind('roll back', { steps: fc.integer({ min: 1, max: 3 }) })),
  kind('rename service'),
  kind('unprotect', { index: fc.nat(2) }),
  kind('unprotect port', { port }),
  kind('unpublish', { port }),
  kind('publish', { port }),
  kind('rename'),
  kind('move'),
  kind('preview'),
  kind('restore', { age: fc.nat(3), hasDefaultHost: fc.boolean() }),
);

/** Returns the app after an operation, and the entrances that its command opens on purpose. */
async function apply(app, step) {
  const web = webNameOf(app);
  const rules = app.record.protection ?? [];
  const { domains } = app.record.settings;
  const sameTargetAs = (number) => {
    const { ports } = summaryOf(app);
    const target = ports.find(({ published }) => Number(published) === number)?.target;
    return ports
      .filter((each) => target === undefined || each.target === target)
      .map(({ published }) => published);
  };
  switch (step.kind) {
    case 'edit': {
      const name = step.edit.service === 'web' ? web : step.edit.service;
      return { next: simulated.up(app, { ...app.services, [name]: publish(...step.edit.mappings) }) };
    }
    case 'rename service': {
      const { [web]: service, ...others } = app.services;
      const name = web === 'web' ? 'front' : 'web';
      const addDomains = domains
        .filter((each) => each.service === web)
        .map((each) => `${each.host}${each.path}=${name}:80`);
      return { next: simulated.up(app, { [name]: service, ...others }, { addDomains }) };
    }
    case 'add': {
      const addDomains = [`${step.host}${step.path}=${step.toApi ? 'api:3000' : `${web}:80`}`];
      return { next: simulated.up(app, undefined, { addDomains }) };
    }
    case 'remove': {
      const domain = domains[step.index % domains.length] ?? { host: 'none.test', path: '' };
      return { next: simulated.up(app, undefined, { removeDomains: [`${domain.host}${domain.path}`] }) };
    }
    case 'protect': {
      const replaced = rules.find((rule) => rule.site === step.site);
      const changed = rules
        .filter((rule) => rule === replaced || (rule.inherited_from && rule.id === replaced?.id))
        .map((rule) => rule.site);
      const rule = { ...step.terms, site: step.site, id: `${step.terms.id} ${step.site}` };
      return { next: simulated.protect(app, rule), opened: [...changed, ...(rule.adds ? [] : [step.site])] };
    }
    case 'unprotect': {
      const { site: name = '*' } = rules[step.index % rules.length] ?? {};
      return { next: simulated.protect(app, { site: name }), opened: [name] };
    }
    case 'protect port':
      return { next: simulated.protectPort(app, step.port, ['office']) };
    case 'unprotect port':
      return { next: simulated.protectPort(app, step.port, []), opened: sameTargetAs(step.port) };
    case 'unpublish':
      return { next: simulated.up(app, undefined, { unpublish: [step.port] }) };
    case 'publish':
      return { next: simulated.up(app, undefined, { publish: [step.port] }), opened: [String(step.port)] };
    case 'roll back':
      return { next: simulated.rollBack(app, step.steps), isReplay: true };
    case 'rename':
      return { next: simulated.rename(app, app.name === 'shop' ? 'store' : 'shop'), isReplay: true };
    case 'move':
      return { next: simulated.move(app), isReplay: true };
    case 'preview':
      return { next: await simulated.preview(app), isReplay: true, isCopy: true, hasPorts: false };
    default: {
      const saved = { ...app, ...(step.age > 0 && app.past.at(-step.age)) };
      const next = simulated.restoreAs(app, 'copy', saved, step.hasDefaultHost ? 'copy.test' : undefined);
      return { next, isReplay: true, isCopy: true };
    }
  }
}

const isNamed = (via: string, name: string): boolean =>
  /^\d+$/.test(via)
    ? via === name
    : via.replace(/^[^/]*/, (own) => (name.startsWith('*') ? '*' : own)).startsWith(name);

/** Returns the attempts on which the list of entrances disagrees with the result. */
function disagreements({ record }, attempts) {
  const entrances = listEntrances(accessOf(record));
  return attempts.filter(({ via, client, service, isAdmitted }) => {
    const [, name, path] = /^([^/]*)(.*)$/.exec(via);
    const [row] = path ? entrancesAt(entrances, name, path) : entrances.filter((each) => each.name === name);
    const admits = ({ method, from, requiresBoth, passwordHash }) =>
      satisfies(client, {
        from,
        requires_both: requiresBoth,
        password_hash: method === 'addresses' ? '!' : passwordHash,
      });
    return (
      row?.service !== service || isAdmitted !== (row.clients === 'anyone' && row.conditions.every(admits))
    );
  });
}

test(`in ${SEQUENCES} random sequences, access grows only on request, and the list shows it`, async () => {
  const counts = { applied: 0, refused: 0 };
  const sequences = fc.asyncProperty(fc.array(operation, { minLength: 4, maxLength: 10 }), async (steps) => {
    const services = { web: publish('8080:80'), api: publish('3000:3000'), db: publish('5432:5432') };
    let app = simulated.up(undefined, services, { addDomains: ['a.test=web:80'], publish: [5432] });
    let attempts = attemptsOn(app);
    /** What a client has tried in vain since the last request that could have opened it. */
    let denied = new Set();
    for (const step of steps) {
      const granted = grantedIn(attempts);
      for (const { what } of attempts) denied.add(what);
      denied = denied.difference(granted);
      const result = await apply(app, step).catch((error) => {
        if (!['invalid', 'not-found', 'refused'].includes(asCoveyError(error).code)) throw error;
        if (error.reason === 'access-widened') counts.refused++;
      });
      if (result === undefined) continue;
      counts.applied++;
      const { next, opened = [], isReplay, isCopy, hasPorts } = result;
      const after = attemptsOn(next, { hasPorts });
      const gained = after.filter(
        ({ what, via, isAdmitted }) =>
          isAdmitted &&
          (isReplay ? !granted.has(what) : denied.has(what)) &&
          !opened.some((name) => isNamed(via, name)),
      );
      expect(gained.map(({ what, via }) => `${step.kind}: ${what} through ${via}`)).toEqual([]);
      expect(disagreements(next, after)).toEqual([]);
      if (isCopy) continue;
      if (opened.length > 0) denied = new Set();
      [app, attempts] = [next, after];
    }
  });
  await fc.assert(sequences, { seed: SEED, numRuns: SEQUENCES });
  // A check that refused everything would pass too.
  expect(counts.applied).toBeGreaterThan(SEQUENCES * 4);
  expect(counts.refused).toBeLessThan(counts.applied / 50);
}, 300_000);
