import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { z } from 'zod';
import { peerSettings } from '../../src/config/load.ts';
import { code, markdownTable } from './markdown.ts';
import { root } from './root.ts';

const intro = `# Peer settings

The peer reads its settings from \`/etc/covey/covey.yml\`, or from the file that \`COVEY_CONFIG\` specifies. Environment
variables override the file, and the file overrides the [cluster settings](../guides/cluster-settings.md) and the
defaults. A key with a dot, such as \`log.level\`, is nested in the file:

\`\`\`yaml
node: node1
acme:
  email: ops@example.com
log:
  level: debug
\`\`\`

Restart the peer after you change the file:

\`\`\`
docker restart covey-peer
\`\`\`

To set environment variables, add them to \`/opt/covey/docker-compose.override.yml\` under \`services.peer.environment\`,
then run \`docker compose up -d\` in that directory.

The peer validates all settings once, at startup. An unknown key is an error, and so is an unknown variable that starts
with \`COVEY_\`. If there are errors, the peer lists all of them and exits with status 78.

## All settings

`;

const notes = `
## Notes

- \`address\`, \`interface\`: peers connect to each other at the address that Consul advertises (\`bind_addr\`), which
  \`install.sh --address\` sets. These two settings only verify that address.
- \`state\`, \`run\`: if you change them, also change the mounts of HAProxy and Caddy in \`docker-compose.yml\`.
- \`acme\`, \`certificates\`: see [Site certificates](../guides/certificates.md).
- \`containerLogs\`: see [App logs](containers.md#log-rotation).
- \`login\`: see [Single sign-on](../guides/single-sign-on.md). In environment variables, separate \`login.sites\` with
  commas, and write \`login.roles\` as JSON.
- \`cutover\`: see [Request holding](../concepts/architecture.md#request-holding).
- \`webhooks\`: see [Receivers](events.md#receivers) for the keys of each entry.
- \`edge.trusted\`, \`edge.proxyProtocol\`: see [CDNs and load balancers](../guides/cdn.md). In environment
  variables, separate the addresses with commas.
- \`edge.linger\`, \`edge.processes\`: after each reload of HAProxy, the old process keeps running while it has open
  connections. When either limit is reached, the process is stopped and its connections are closed.

**\`health.steady\`** applies only to new services. A service that has already run with the same image and data is
considered ready after 300 ms. This is the case in these operations:

- a deploy of the same commit, even on another node, unless an unreplicated volume starts empty there
- a deploy of another commit on the same node, if the service has no \`build\` and is identical in both compose files
- \`covey snapshot create --stop\`

After \`update.sh\`, a restore, a rollback, a migration or a failover, every service is treated as new.

## CLI settings

The CLI reads [its own environment variables](cli.md#environment).
`;

/** One row of the settings table. */
interface SettingDescription {
  readonly key: string;
  readonly variable: string;
  /** The default value as Markdown. Empty if the setting has no default. */
  readonly fallback: string;
  /** The description. Empty if the schema has no comment. */
  readonly meaning: string;
}

/**
 * Returns all settings with their comments from the schema. A comment that ends with "Default: …."
 * specifies a default that is not in the zod schema.
 */
export function describeSettings(): SettingDescription[] {
  const comments = readComments();
  return peerSettings.map(({ key, variable, value }) => {
    const name = key.join('.');
    const [meaning = '', documentedDefault] = (comments.get(name) ?? '').split(' Default: ');
    return {
      key: name,
      variable,
      fallback: documentedDefault?.replace(/\.$/, '') ?? defaultOf(value),
      meaning,
    };
  });
}

/** Returns docs/reference/settings.md. */
export function settingsPage(): string {
  const rows = describeSettings().map(({ key, variable, fallback, meaning }) => [
    code(key),
    code(variable),
    fallback,
    meaning,
  ]);
  return `${intro}${markdownTable(['Key', 'Variable', 'Default', 'Description'], rows)}${notes}`;
}

function defaultOf(value: unknown): string {
  if (!(value instanceof z.ZodDefault || value instanceof z.ZodPrefault)) return '';
  const { defaultValue } = value.def;
  return typeof defaultValue === 'object' ? 'none' : code(String(defaultValue));
}

/** Returns the comment of each key in the schema as one line, by the key's dotted path. */
function readComments(): Map<string, string> {
  const name = 'src/config/schema.ts';
  const source = ts.createSourceFile(name, readFileSync(root + name, 'utf8'), ts.ScriptTarget.ESNext, true);
  return new Map(
    propertiesIn(source).map((node) => {
      const comments = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc);
      const text = comments.map(({ comment }) => ts.getTextOfJSDocComment(comment) ?? '').join(' ');
      return [pathOf(node), text.replace(/\s+/g, ' ')];
    }),
  );
}

/** Returns all property assignments below a node, in source order. */
function propertiesIn(top: ts.Node): ts.PropertyAssignment[] {
  const found: ts.PropertyAssignment[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isPropertyAssignment(node)) found.push(node);
    ts.forEachChild(node, visit);
  };
  visit(top);
  return found;
}

function pathOf(node: ts.Node): string {
  const outer = ts.findAncestor(node.parent, ts.isPropertyAssignment);
  const own = ts.isPropertyAssignment(node) ? node.name.getText() : '';
  return outer ? `${pathOf(outer)}.${own}` : own;
}
