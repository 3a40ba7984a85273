import { isDeepStrictEqual } from 'node:util';
import { accessOf } from '../../../app/entrances/access.ts';
import { withUpdatedCopies } from '../../../app/entrances/inheritance.ts';
import { accessChangeOf } from '../../../app/entrances/record-change.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { RecordUpdate } from '../../../engine/operations/change.ts';

/**
 * Returns the update for a command that has changed an app's rules. The command opens the sites and ports
 * whose rules it replaces or removes, and those for which it makes an exception. A further rule opens nothing.
 */
export function ruleChangeOf(old: AppRecord, changed: AppRecord): RecordUpdate {
  const before = accessOf(old);
  const rules = withUpdatedCopies(before.rules, changed.protection ?? []);
  const record = { ...changed, ...(changed.protection && { protection: rules }) };
  const missingIn = <Rule extends object>(all: readonly Rule[], some: readonly Rule[]) =>
    some.filter((rule) => !all.some((each) => isDeepStrictEqual(termsOf(each), termsOf(rule))));
  const opens = [
    ...missingIn(rules, before.rules).map(({ site }) => site),
    ...missingIn(before.rules, rules).flatMap(({ site, adds }) => (adds ? [] : site)),
    ...missingIn(record.port_protection ?? [], before.portRules).map(({ port }) => String(port)),
  ];
  // A rule for a port also covers the port through which other nodes forward its clients.
  const peerPorts = before.routes.ports.flatMap(({ published, peer_port: port }) =>
    port !== undefined && opens.includes(String(published)) ? String(port) : [],
  );
  return { record, access: accessChangeOf({ old, next: record, opens: [...opens, ...peerPorts] }) };
}

const termsOf = (rule: object): object => ({ ...rule, inherited_from: undefined });
