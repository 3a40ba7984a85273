// An app's entrances as the API sends them.
import { isDeepStrictEqual } from 'node:util';
import type { AccessCondition, Entrance } from './entrance.ts';

interface EntranceMessage extends Pick<Entrance, 'kind' | 'name' | 'service' | 'port' | 'clients'> {
  reach: string;
  conditions: (Omit<AccessCondition, 'from' | 'passwordHash' | 'digests'> & { from: string[] })[];
}

interface EntranceChangeMessage {
  before: EntranceMessage | null;
  after: EntranceMessage | null;
  hasNewPassword: boolean;
}

/** Names each field that may leave the peer, so that the hash of a password never does. */
export const entranceMessageOf = (entrance: Entrance): EntranceMessage => ({
  kind: entrance.kind,
  name: entrance.name,
  service: entrance.service,
  port: entrance.port,
  clients: entrance.clients,
  reach: entrance.route?.reach ?? '',
  conditions: entrance.conditions.map(({ rule, method, from, requiresBoth }) => ({
    rule,
    method,
    from: [...from],
    requiresBoth,
  })),
});

/** Returns the new list, and the entrances that are added or changed, followed by those that are removed. */
export function planEntrancesMessageOf({
  before,
  after,
}: {
  before: readonly Entrance[];
  after: readonly Entrance[];
}): { after: EntranceMessage[]; changes: EntranceChangeMessage[] } {
  const removed = new Set(before);
  const previous = new Map<Entrance, Entrance>();
  // A site or a network has an entrance for each upstream, so those that keep theirs are paired first.
  for (const isSame of [hasSameUpstream, hasSameName])
    for (const entrance of after.filter((each) => !previous.has(each))) {
      const found = removed.values().find((each) => isSame(each, entrance));
      if (found === undefined) continue;
      previous.set(entrance, found);
      removed.delete(found);
    }
  const changes = [
    ...after
      .filter((each) => !hasSameEffect(previous.get(each), each))
      .map((each) => changeOf(previous.get(each), each)),
    ...removed.values().map((each) => changeOf(each, undefined)),
  ];
  return { after: after.map(entranceMessageOf), changes };
}

const hasSameName = (a: Entrance, b: Entrance): boolean => a.kind === b.kind && a.name === b.name;

const hasSameUpstream = (a: Entrance, b: Entrance): boolean =>
  hasSameName(a, b) && a.service === b.service && a.port === b.port;

/** Which rule imposes a condition makes no difference to a client. */
function hasSameEffect(before: Entrance | undefined, after: Entrance): boolean {
  const effectOf = ({ clients, route, conditions }: Entrance) => [
    clients,
    route?.reach,
    new Set(conditions.map(({ rule: _, digests: __, from, ...rest }) => ({ ...rest, from: new Set(from) }))),
  ];
  return (
    before !== undefined &&
    hasSameUpstream(before, after) &&
    isDeepStrictEqual(effectOf(before), effectOf(after))
  );
}

function changeOf(before: Entrance | undefined, after: Entrance | undefined): EntranceChangeMessage {
  const hashesOf = (entrance: Entrance | undefined) =>
    (entrance?.conditions ?? []).flatMap(({ method, passwordHash }) =>
      method === 'password' ? [passwordHash] : [],
    );
  const [old, current] = [hashesOf(before), hashesOf(after)];
  return {
    before: before ? entranceMessageOf(before) : null,
    after: after ? entranceMessageOf(after) : null,
    hasNewPassword:
      old.some((hash) => !current.includes(hash)) && current.some((hash) => !old.includes(hash)),
  };
}
