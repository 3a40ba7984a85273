// Decides which other apps an isolated copy needs, because its app has links to them.
import type { AppLink } from '../../../app/links.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { COPY_PROJECT, type CopyLinks } from '../../../docker/compose/isolated-copy.ts';

/** An app that gets a copy, and the links between that copy and the others. */
export interface CopyMember extends CopyLinks {
  app: NamedRecord;
  project: string;
  /** The names of the targets that get no copy. */
  missingTargets: string[];
}

/**
 * Returns the app and everything that it reaches through links, each after its targets.
 *
 * An app of another owner gets no copy, because its data and its resources are not the client's.
 * In a cycle, one copy has to start first, and lacks its link.
 */
export function planCopies(
  app: NamedRecord,
  findTarget: (link: AppLink) => NamedRecord | undefined,
): { targets: CopyMember[]; main: CopyMember } {
  const planned: CopyMember[] = [];
  const visited = new Set([app.name]);

  function memberFor(link: AppLink): CopyMember | undefined {
    const target = findTarget(link);
    if (target === undefined || (target.record.owner ?? null) !== (app.record.owner ?? null))
      return undefined;
    if (visited.has(target.name)) return planned.find((each) => each.app.name === target.name);
    visited.add(target.name);
    const member = plan(target, `${COPY_PROJECT}-link${visited.size - 1}`);
    planned.push(member);
    return member;
  }

  function plan(client: NamedRecord, project: string): CopyMember {
    const member: CopyMember = { app: client, project, outgoing: [], incoming: [], missingTargets: [] };
    for (const [host, links] of Map.groupBy(client.record.links ?? [], (link) => link.host)) {
      const [link] = links as [AppLink];
      const target = memberFor(link);
      target?.incoming.push({ host, service: link.service });
      if (target)
        member.outgoing.push({ host, ports: links.map(({ port }) => port), network: target.project });
      else member.missingTargets.push(link.app);
    }
    return member;
  }

  return { main: plan(app, COPY_PROJECT), targets: planned };
}
