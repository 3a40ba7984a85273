import { markdownTable } from '../../../docs/generate/markdown.ts';
import { CONDITIONS, type Condition, OUTCOMES, PROJECTS, type Project, TABLE, TRANSITIONS } from './table.ts';

const intro = `# Acceptance matrix

This page lists the expected outcome of each app transition, with and without failures. Each cell is an end-to-end test
on a three-node cluster. \`npm run test:faults -- --of acceptance\` runs all cells with \`covey up\`, and the cells that are
marked with an asterisk also with \`covey app deploy\`.

After each cell, the test checks the following on all three nodes:

- **Schedules.** \`covey volume list --retention\` lists the master and the replica and no other node, and both have stored the
  time of the next purge on disk. Replication is scheduled from the master to the replica, or not at all without a replica.
- **Consul service.** Only the master registers the service and its checks.
- **Record.** The record in Consul is correct, and no operation has steps left to undo or finish.
- **Release directory.** Only the master and the replica have it, and it contains the record's commit.
- **Containers and data.** Only the master has containers and live volumes, and the data is identical byte for byte. A
  former master retains a snapshot.
- **Routing.** A client that connects through the node gets the expected release and data.

If the transition does not require a restart, the test also checks that the container was not replaced.
`;

const conditions = Object.keys(CONDITIONS) as Condition[];

/** Returns the text of docs/reference/acceptance.md. */
export function acceptancePage(): string {
  const transitions = Object.values(TRANSITIONS).map(({ title, roles }) => [title, ...roles]);
  return [
    intro,
    '## Transitions\n',
    markdownTable(['', 'node A', 'node B', 'node C'], transitions),
    '## Outcomes\n',
    Object.entries(OUTCOMES)
      .map(([outcome, meaning]) => `- **${outcome}**: ${meaning}\n`)
      .join(''),
    ...(Object.keys(PROJECTS) as Project[]).flatMap((project) => [
      `## ${PROJECTS[project].replace(/^./, (first) => first.toUpperCase())}\n`,
      tableOf(project),
    ]),
  ].join('\n');
}

/** Renders one row per condition, because there are more conditions than transitions. */
function tableOf(project: Project): string {
  const rows = conditions.map((condition) => [
    CONDITIONS[condition],
    ...Object.values(TABLE[project]).map((row) => {
      const cell = row[condition];
      return 'never' in cell ? `– (${cell.never})` : `${cell.outcome}${cell.quick ? ' \\*' : ''}`;
    }),
  ]);
  return markdownTable(['', ...Object.values(TRANSITIONS).map(({ title }) => title)], rows);
}
