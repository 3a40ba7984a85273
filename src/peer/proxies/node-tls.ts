import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { PROXY_TLS_PREFIX } from '../../app/keys.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import { createLogFilter } from '../../lib/log-filter.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../lib/state-file.ts';
import type { NodeTlsSource } from '../../proxy/applier.ts';
import {
  decideNodeTls,
  NO_TLS,
  type TlsAnnouncement,
  tlsAnnouncementSchema,
} from '../../proxy/node-tls/announcements.ts';
import { type InstalledNodeCertificate, installNodeCertificate } from '../../proxy/node-tls/files.ts';
import { compareCodeUnits } from '../../render/haproxy/domains.ts';
import type { HaproxyNodeTls } from '../../render/haproxy/settings.ts';
import type { TlsKeys } from '../../rpc/tls.ts';

export interface NodeTlsNegotiation extends NodeTlsSource {
  /** Runs until the signal aborts, and calls `onOutdated` whenever the settings must be applied. */
  run(onOutdated: () => void, signal: AbortSignal): Promise<void>;
  /** Returns a warning if traffic to a node has been unencrypted for longer than a negotiation takes. */
  finding(): Finding;
}

const POLL_INTERVAL_MS = 1_000;

/** How long the old HAProxy processes of other nodes may still open unencrypted connections. */
const REQUIRE_DELAY_MS = 60_000;

/** A new node is a member before its peer has started and announced its certificate. */
const NEGOTIATION_GRACE_MS = 120_000;

const storedSchema = z.object({
  announcements: z.array(z.tuple([z.string(), tlsAnnouncementSchema])),
  isRequired: z.boolean(),
});

/**
 * Switches the traffic between nodes to TLS without losing a request. A node first listens for TLS
 * and announces that. Other nodes then encrypt to it and announce that. Once all of them do, it
 * rejects unencrypted traffic. An announcement stays in effect if Consul loses it.
 */
export async function openNodeTlsNegotiation(deps: {
  node: string;
  /** The peer's state directory. */
  state: string;
  /** The peer's current certificates, which change at a renewal. Undefined without TLS. */
  tls: TlsKeys | undefined;
  kv: Pick<Kv, 'watch' | 'put'>;
  logger: Pick<Logger, 'error' | 'warn' | 'info'>;
  now?: () => number;
}): Promise<NodeTlsNegotiation> {
  const { node, state, tls, kv, logger, now = Date.now } = deps;
  const stored = await openStateFile(join(state, 'proxy-tls.json'), {
    schema: storedSchema,
    empty: { announcements: [], isRequired: false },
    loss: logStateLoss(logger, 'TLS between the proxies is negotiated again'),
  });
  const announcements = new Map(stored.value().announcements);
  let mayRequireSince = stored.value().isRequired ? Number.NEGATIVE_INFINITY : undefined;
  let installed: (InstalledNodeCertificate & { source: string }) | undefined;
  let members: ClusterView['members'] | undefined;
  let desired: Plan | undefined;
  let live: Plan | undefined;
  let inConsul: ReadonlyMap<string, TlsAnnouncement> | undefined;
  /** Since when the running HAProxy has sent unencrypted traffic, by node. */
  let plainSince = new Map<string, number>();
  const [installErrors, reports] = [createLogFilter(), createLogFilter()];

  async function install(): Promise<void> {
    const source = `${tls?.ca}${tls?.cert}`;
    if (!tls?.cert || installed?.source === source) return;
    try {
      installed = { ...(await installNodeCertificate(join(state, 'haproxy'), tls)), source };
    } catch (thrown) {
      if (installErrors.isNew(source))
        logger.error(
          `Cannot give the node certificate to HAProxy, will retry: ${asCoveyError(thrown).message}`,
        );
    }
  }

  function plan(nodes: ClusterView['members']): Plan {
    if (installed === undefined) return { settings: undefined, announcement: NO_TLS };
    const { digest, validFrom, expiresAt } = installed;
    // With a wrong clock, this node would reject the certificates of the others too.
    const own = { ca: validFrom <= now() && now() < expiresAt ? installed.ca : '', expiresAt };
    const names = nodes.map(({ name }) => name);
    const { encryptsTo, mayRequire } = decideNodeTls({
      node,
      own,
      members: names,
      announcements,
      now: now(),
    });
    mayRequireSince = mayRequire ? (mayRequireSince ?? now()) : undefined;
    const settings = {
      digest,
      self: nodes.find(({ name }) => name === node) ?? { name: node, address: '127.0.0.1' },
      nodes: nodes
        .filter(({ name }) => encryptsTo.includes(name))
        .sort((a, b) => compareCodeUnits(a.name, b.name)),
      isRequired: mayRequireSince !== undefined && now() - mayRequireSince >= REQUIRE_DELAY_MS,
    };
    return { settings, announcement: { ...own, encryptsTo } };
  }

  async function save(): Promise<void> {
    const isRequired = live ? live.settings?.isRequired === true : stored.value().isRequired;
    const value = { announcements: [...announcements], isRequired };
    if (!isDeepStrictEqual(value, stored.value())) await logFailedWrite(logger, stored.set(value));
  }

  async function publish(signal: AbortSignal): Promise<void> {
    if (!live || !inConsul) return;
    const { announcement } = live;
    const isNeeded = announcement.ca !== '' || announcements.has(node);
    if (isNeeded && !isDeepStrictEqual(inConsul.get(node), announcement))
      await kv.put(`${PROXY_TLS_PREFIX}${node}`, JSON.stringify(announcement), signal);
  }

  function report({ encryptsTo }: TlsAnnouncement): void {
    const names = (members ?? []).map(({ name }) => name);
    const plainNodes = names.filter((name) => name !== node && !encryptsTo.includes(name)).sort();
    plainSince = new Map(plainNodes.map((name) => [name, plainSince.get(name) ?? now()]));
    const plain = plainNodes.join(', ');
    if (tls === undefined || !reports.isNew(plain)) return;
    if (plain === '') logger.info(ENCRYPTED_TEXT);
    else logger.warn({ hint: PLAIN_HINT }, `HAProxy does not encrypt its traffic to ${plain}.`);
  }

  function finding(): Finding {
    if (tls === undefined) return okFinding('turned off by the setting `insecure`');
    const overdue = [...plainSince]
      .filter(([, since]) => now() - since >= NEGOTIATION_GRACE_MS)
      .map(([name]) => name);
    if (overdue.length > 0)
      return warningFinding(`HAProxy does not encrypt its traffic to ${overdue.join(', ')}`, PLAIN_HINT);
    return okFinding(live && plainSince.size === 0 ? ENCRYPTED_TEXT : 'the nodes are still negotiating TLS');
  }

  await install();
  return {
    finding,
    next: (current) => {
      members = current;
      const planned = plan(current);
      if (!isDeepStrictEqual(planned, desired)) desired = planned;
      return desired?.settings;
    },
    applied: () => {
      live = desired;
      if (live) report(live.announcement);
    },
    run: async (onOutdated, signal) => {
      let requested: Plan | undefined;
      const check = () => {
        const planned = members && plan(members);
        const change = isDeepStrictEqual(planned, desired) ? undefined : planned;
        // Each call aborts the wait for a reload, so a change is requested only once.
        if (change && !isDeepStrictEqual(change, requested)) onOutdated();
        requested = change;
      };
      const watch = async () => {
        for await (const { entries } of kv.watch(PROXY_TLS_PREFIX, signal)) {
          inConsul = new Map(
            entries.flatMap(({ key, value }) => {
              // An unreadable key is treated as lost, and its node writes it again.
              const announcement = readJson(value, tlsAnnouncementSchema);
              return announcement ? [[key.slice(PROXY_TLS_PREFIX.length), announcement]] : [];
            }),
          );
          for (const [name, announcement] of inConsul) announcements.set(name, announcement);
          check();
        }
      };
      const sync = async () => {
        await install();
        check();
        await save();
        await publish(signal);
      };
      const onError = ({ message }: Error) =>
        logger.warn(`Cannot publish the TLS state of HAProxy: ${message}`);
      await Promise.all([
        watch(),
        poll(sync, { intervalMs: POLL_INTERVAL_MS, isAligned: true, onError }, signal),
      ]);
    },
  };
}

const ENCRYPTED_TEXT = 'HAProxy encrypts its traffic to all other nodes';
const PLAIN_HINT = 'Both nodes need this version of covey, and valid certificates from the same CA.';

/** Settings for HAProxy, with the announcement that is true once it runs with them. */
interface Plan {
  settings: HaproxyNodeTls | undefined;
  announcement: TlsAnnouncement;
}
