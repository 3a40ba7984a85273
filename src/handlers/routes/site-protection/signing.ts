import { createHmac, timingSafeEqual } from 'node:crypto';
import { z } from 'zod';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { Vault } from '../../secrets/index.ts';

/** The site at which a signed value is valid: its origin without a port, and the ID of its rule. */
const site = { origin: z.string(), rule: z.string() };

/** `state` is the hash of a cookie, which binds the value to one browser. */
const wayBack = { origin: z.string(), state: z.string(), uri: z.string().startsWith('/') };
const redirect = { ...site, ...wayBack };

/** `others` are the IDs of further rules that the same credentials have satisfied. */
const admission = { token: z.string().optional(), others: z.array(z.string()).optional() };

/** The values that nodes sign. `token` is the ID of a covey token, never its secret. */
const SIGNED_SCHEMAS = {
  /** The cookie of a client that was admitted, for one host. */
  session: z.object({ ...site, ...admission }),
  /** The cookie with which that client gets a session at the app's other hosts, from the same address. */
  shared: z.object({ rule: z.string(), client: z.string(), ...admission }),
  /** Sent from a site to the web UI. */
  ticket: z.object(redirect),
  /** Sent from the web UI back to the site. */
  grant: z.object({ ...redirect, token: z.string() }),
  /** Sent from a host without a session to another host of its app. */
  transfer: z.object({ ...wayBack, app: z.string(), client: z.string() }),
  /** Sent back with the sessions of that host. */
  sessions: z.object({
    ...wayBack,
    app: z.string(),
    sessions: z.array(z.object({ rule: z.string(), ...admission, until: z.number().optional() })),
  }),
};

type SignedKind = keyof typeof SIGNED_SCHEMAS;
type SignedValue<Kind extends SignedKind> = z.output<(typeof SIGNED_SCHEMAS)[Kind]>;

const SESSION_LIFETIME_MS = 12 * 60 * 60_000;

export const SIGNED_LIFETIMES_MS: Readonly<Record<SignedKind, number>> = {
  session: SESSION_LIFETIME_MS,
  shared: SESSION_LIFETIME_MS,
  ticket: 15 * 60_000,
  grant: 60_000,
  transfer: 60_000,
  sessions: 60_000,
};

/** Signs values with a key that all nodes share, so that any node can verify them. */
export interface SiteSigner {
  /** @param until the expiry in milliseconds since the epoch, if it is that of another value */
  sign<Kind extends SignedKind>(kind: Kind, value: SignedValue<Kind>, until?: number): string;
  /** Returns undefined if the text is forged, has expired or is of another kind. */
  open<Kind extends SignedKind>(
    kind: Kind,
    text: string,
  ): (SignedValue<Kind> & { until: number }) | undefined;
}

export function createSiteSigner(key: string, now: () => number = Date.now): SiteSigner {
  const signatureOf = (kind: SignedKind, payload: string) =>
    createHmac('sha256', key).update(`${kind}.${payload}`).digest('base64url');
  return {
    sign: (kind, value, until = now() + SIGNED_LIFETIMES_MS[kind]) => {
      const json = JSON.stringify({ ...value, until });
      const payload = Buffer.from(json).toString('base64url');
      return `${payload}.${signatureOf(kind, payload)}`;
    },
    open: <Kind extends SignedKind>(kind: Kind, text: string) => {
      const [payload = '', signature = ''] = text.split('.');
      const [presented, expected] = [Buffer.from(signature), Buffer.from(signatureOf(kind, payload))];
      if (presented.length !== expected.length || !timingSafeEqual(presented, expected)) return undefined;
      const { until, ...value } = JSON.parse(Buffer.from(payload, 'base64url').toString());
      if (until <= now()) return undefined;
      const parsed = SIGNED_SCHEMAS[kind].safeParse(value).data as SignedValue<Kind> | undefined;
      return parsed && { ...parsed, until };
    },
  };
}

/** Returns the cluster's signer, or undefined while this node cannot get the key. */
export type LoadSiteSigner = () => Promise<SiteSigner | undefined>;

/** How often the key is read again, so that all nodes follow a rotation. */
const KEY_REFRESH_MS = 10_000;
const KEY_TIMEOUT_MS = 3_000;

/** Derives the signer from the cluster's secret key. It keeps working while Consul is down. */
export function createSiteSignerLoader(vault: Pick<Vault, 'derive'>, logger: Logger): LoadSiteSigner {
  let signer: SiteSigner | undefined;
  let loading: Promise<void> = Promise.resolve();
  let loadedAt = Number.NEGATIVE_INFINITY;
  const load = async () => {
    try {
      const { secret } = await vault.derive('site sessions', undefined, AbortSignal.timeout(KEY_TIMEOUT_MS));
      signer = createSiteSigner(secret);
    } catch (thrown) {
      logger.warn(`Cannot read the key for the sessions of protected sites: ${asCoveyError(thrown).message}`);
    }
  };
  return async () => {
    if (performance.now() - loadedAt >= KEY_REFRESH_MS) {
      loadedAt = performance.now();
      loading = load();
    }
    if (signer === undefined) await loading;
    return signer;
  };
}
