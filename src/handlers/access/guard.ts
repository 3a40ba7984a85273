import type { Tenant } from '../../access/people.ts';
import {
  type Asking,
  assertRole,
  type Call,
  type Meant,
  RULES,
  type TenantRule,
} from '../../access/rules.ts';
import { createSight, type Sight, withTexts } from '../../access/sight.ts';
import { identify } from '../../app/identity.ts';
import type { Existing } from '../../cluster/records.ts';
import { findApp, findAppOf, loadRecords, noApp, type Records, recordsOf } from '../../cluster/records.ts';
import { seenApp, seenError } from '../../cluster/tenant-sight.ts';
import type { View } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { assertOwn } from '../../engine/operations/ownership.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { redactText } from '../../lib/redact.ts';
import type { CallContext, Caller, Handlers } from '../../rpc/handler.ts';
import { ifHeard } from '../status/happen.ts';
import type { Memory } from '../status/memory.ts';
import { redactForTenant } from './seen.ts';

export interface GuardDeps {
  kv: Kv;
  memory: Pick<Memory, 'view' | 'members'>;
  /** Of service Cluster, as its proto file has them. */
  methods: Readonly<Record<string, { requestStream: boolean; responseStream: boolean }>>;
}

/** One call of somebody who may make it. */
interface Admitted {
  request: unknown;
  /** What he gets to see of a message; undefined: nothing. */
  show(message: unknown): unknown;
  /** The same of an error. */
  failed(thrown: unknown): unknown;
}

type Once = (request: unknown, call: CallContext) => Promise<unknown>;
type Streamed = (request: unknown, call: CallContext) => AsyncIterable<unknown>;

/**
 * The handlers of service Cluster behind the rules of src/access, for whoever makes them be called:
 * the handlers themselves do not ask who may do what.
 */
export function guard(handlers: Handlers['Cluster'], deps: GuardDeps): Handlers['Cluster'] {
  const guarded = Object.entries(deps.methods).map(([name, { requestStream, responseStream }]) => {
    if (!Object.hasOwn(RULES, name))
      throw new CoveyError('internal', `No access rule is defined for the call ${name}.`);
    const call = name as Call;
    const handler = handlers[call] as unknown as Once & Streamed;
    const wrap: (name: Call, handler: Once & Streamed, deps: GuardDeps) => Once | Streamed = requestStream
      ? ofStream
      : responseStream
        ? streamed
        : once;
    const cut = wrap(call, handler, deps);
    const answer = (request: unknown, context: CallContext) => {
      assertRole(RULES[call], context.caller);
      return (seesAll(context.caller) ? handler : cut)(request, context);
    };
    return [name, answer];
  });
  return Object.fromEntries(guarded) as Handlers['Cluster'];
}

const seesAll = ({ role }: Caller): boolean => role !== 'tenant' && role !== 'viewer' && role !== 'monitor';

const once =
  (name: Call, handler: Once, deps: GuardDeps): Once =>
  async (request, call) => {
    const admitted = await admit(name, request, call, deps);
    try {
      return admitted.show(await handler(admitted.request, call));
    } catch (thrown) {
      throw admitted.failed(thrown);
    }
  };

const streamed = (name: Call, handler: Streamed, deps: GuardDeps): Streamed =>
  async function* (request, call) {
    yield* shown(await admit(name, request, call, deps), (asked) => handler(asked, call));
  };

/** The first message says what it is about. */
const ofStream = (name: Call, handler: Streamed, deps: GuardDeps): Streamed =>
  async function* (requests, call) {
    const iterator = (requests as AsyncIterable<unknown>)[Symbol.asyncIterator]();
    const first = await iterator.next();
    let isGiven = false;
    // No generator: it could not be ended while it waits for the next message.
    const all: AsyncIterator<unknown> = {
      next: async () => {
        if (isGiven) return await iterator.next();
        isGiven = true;
        return first;
      },
      return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
    };
    const again = { [Symbol.asyncIterator]: () => all };
    yield* shown(await admit(name, first.value ?? {}, call, deps), () => handler(again, call));
  };

async function* shown(admitted: Admitted, ask: (request: unknown) => AsyncIterable<unknown>) {
  try {
    for await (const message of ask(admitted.request)) {
      const seen = admitted.show(message);
      if (seen !== undefined) yield seen;
    }
  } catch (thrown) {
    throw admitted.failed(thrown);
  }
}

/** @throws CoveyError `denied`; `not-found` for an app that a tenant does not have */
async function admit(
  name: Call,
  request: unknown,
  { caller, signal }: CallContext,
  deps: GuardDeps,
): Promise<Admitted> {
  if (caller.role === 'tenant') return await admitTenant(name, request, tenantOf(caller), signal, deps);
  const withoutSecrets = (message: unknown) => withTexts(message, redactText);
  return { request, show: withoutSecrets, failed: (thrown) => thrown };
}

function tenantOf({ name, tenant }: Caller): Tenant {
  if (tenant) return tenant;
  throw new CoveyError('internal', `The limits of the tenant ${name} are unknown.`);
}

async function admitTenant(
  name: Call,
  request: unknown,
  tenant: Tenant,
  signal: AbortSignal,
  deps: GuardDeps,
): Promise<Admitted> {
  const { staff, tenant: given } = RULES[name];
  // The request is that of the call, as its proto file says.
  const rule = given as unknown as TenantRule<unknown, unknown>;
  const isRead = staff.some((role) => role === 'viewer');
  const who = await ownApps(rule.about(request), { tenant, isRead, signal }, deps);
  rule.within?.(request, who);
  const sightOf = follow(tenant.name, textsOf(request), deps);
  return {
    request: rule.ask?.(request) ?? request,
    show: (message) => {
      const sight = sightOf();
      const lost = who.found.find((app) => sight.isForeign(app.name));
      if (lost) throw noApp(lost.name);
      const seen = rule.cut ? rule.cut(message, sight, request) : message;
      return seen === undefined ? undefined : redactForTenant(seen, sight);
    },
    failed: (thrown) => seenError(thrown, sightOf().text),
  };
}

/**
 * The tenant's apps, and those of them that are meant. To look at something the records do that
 * this node knows, also without Consul; only where an app is not among them the newest are read.
 */
async function ownApps(
  about: readonly Meant[],
  { tenant, isRead, signal }: { tenant: Tenant; isRead: boolean; signal: AbortSignal },
  { kv, memory }: GuardDeps,
): Promise<Asking> {
  if (about.length === 0) return { tenant, apps: [], found: [] };
  const view = isRead ? ifHeard(() => memory.view()) : undefined;
  const known = view && recordsOf(view.apps);
  const early = known && unlessMissing(() => findAll(about, known, tenant));
  const found = early ?? findAll(about, await loadRecords(kv, signal), tenant);
  for (const app of found.fresh) await assertOwn(kv, app, tenant, signal);
  return { tenant, apps: found.own.map(seenApp), found: found.meant.map(seenApp) };
}

function unlessMissing<T>(look: () => T): T | undefined {
  try {
    return look();
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'not-found') return undefined;
    throw thrown;
  }
}

/**
 * Looks among the tenant's own apps alone: so the answer for one of somebody else is that for one
 * that does not exist.
 */
function findAll(about: readonly Meant[], records: Records, { name }: Tenant) {
  const own = records.readable.filter(({ record }) => record.owner === name);
  const meant: Existing[] = [];
  const fresh: string[] = [];
  for (const { mayBeNew = false, ...app } of about) {
    if (app.name === '' && app.repo === '' && app.branch === '') {
      throw new CoveyError('invalid', 'No app was specified.', {
        hint: 'Run `covey apps` to list the apps.',
      });
    }
    const before = meant.at(-1)?.record;
    const place = { repo: app.repo || before?.repo_url || '', branch: app.branch || before?.branch || '' };
    const find = () =>
      app.name === ''
        ? findAppOf({ readable: own, unreadable: [] }, place)
        : findApp({ readable: own, unreadable: [] }, app.name);
    const found = mayBeNew ? unlessMissing(find) : find();
    if (found) meant.push(found);
    else {
      assertFree(records, place);
      fresh.push(identify(place.repo, place.branch).name);
    }
  }
  return { own, meant, fresh };
}

/** @throws CoveyError `conflict`: that somebody has it is all that a tenant hears of it */
function assertFree({ readable }: Records, place: { repo: string; branch: string }): void {
  const isTaken = unlessMissing(() => findAppOf({ readable, unreadable: [] }, place)) !== undefined;
  if (!isTaken) return;
  throw new CoveyError('conflict', `${place.repo} (${place.branch}) is already deployed by another user.`, {
    hint: 'Deploy another branch, or ask an operator of the cluster.',
  });
}

/** All that somebody has written into a request, but bytes. */
function textsOf(request: unknown): string {
  const texts: string[] = [];
  withTexts(request, (text) => {
    texts.push(text);
    return text;
  });
  return texts.join('\n');
}

/**
 * What the tenant sees by the newest records. What was its own and has no record any more stays so:
 * that it is gone is told too.
 */
function follow(tenant: string, asked: string, { memory }: GuardDeps): () => Sight {
  let last: { view: View; sight: Sight } | undefined;
  return () => {
    const view = memory.view();
    if (last?.view === view) return last.sight;
    const present = view.apps.map(seenApp);
    const names = new Set(present.map(({ name }) => name));
    const gone = last?.sight.apps.filter(({ name }) => !names.has(name)) ?? [];
    const nodes = ifHeard(() => memory.members()) ?? [];
    const sight = createSight(tenant, { apps: [...present, ...gone], nodes }, asked);
    last = { view, sight };
    return sight;
  };
}
