import protobuf from 'protobufjs';
import { code, escapeMarkdown, markdownTable } from './markdown.ts';
import { fullName, type Protos } from './protos.ts';

const intro = `# API reference

Every peer serves a gRPC API on port 7700, over TLS. The \`Cluster\` service is for users, who authenticate with an
operator certificate or with a token in the metadata (\`authorization: Bearer TOKEN\`). The \`Peer\` service is internal and
requires a node certificate, which can also call \`Cluster\`.

The definitions are in \`proto/covey/v1/*.proto\`. Peers also support server reflection and serve \`grpc.health.v1\`. The
[CLI](cli.md) is a client of this API, and [gRPC clients](access.md#grpc-clients) has an example with
grpcurl.

These rules apply to all calls:

- A scalar field that is not set is empty, 0 or false. A message field that is not set is absent.
- The values of 64-bit integer fields fit into a double.
- If a call is cancelled or its deadline passes, the peer aborts it. The peer undoes the call's operation, or finishes
  it if it was already committed.
- The "responding peer" is the peer that the client is connected to.
`;

/** Returns docs/reference/api.md: services and their calls, then messages and enums. */
export function apiPage({ services, messages, enums }: Protos): string {
  const contents = services.map(
    (service) => `- ${linkTo(service.name)}: ${service.methodsArray.map(linkToMethod).join(', ')}\n`,
  );
  return [
    intro,
    contents.join(''),
    ...services.flatMap((service) => [
      `## ${service.name}\n`,
      `${escapeComment(service.comment)}\n`,
      ...service.methodsArray.map(methodOf),
    ]),
    '## Messages\n',
    ...messages.map(messageOf),
    '## Enums\n',
    ...enums.map(enumOf),
  ].join('\n');
}

function methodOf(method: protobuf.Method): string {
  const request = `${method.requestStream ? 'a stream of ' : ''}${linkTo(method.requestType)}`;
  const response = `${method.responseStream ? 'a stream of ' : ''}${linkTo(method.responseType)}`;
  return [
    `### ${methodName(method)}\n`,
    `${request} → ${response}\n`,
    `${escapeComment(method.comment)}\n`,
  ].join('\n');
}

function messageOf(message: protobuf.Type): string {
  const rows = message.fieldsArray.map((field) => [
    code(field.name),
    typeOf(field),
    oneLine(escapeComment(field.comment)),
  ]);
  return [
    `### ${fullName(message)}\n`,
    ...(message.comment ? [`${escapeComment(message.comment)}\n`] : []),
    rows.length === 0
      ? 'This message has no fields.\n'
      : markdownTable(['Field', 'Type', 'Description'], rows),
  ].join('\n');
}

function enumOf(each: protobuf.Enum): string {
  const rows = Object.keys(each.values).map((value) => [
    code(value),
    oneLine(escapeComment(each.comments[value] ?? null)),
  ]);
  return `### ${fullName(each)}\n\n${markdownTable(['Value', 'Description'], rows)}`;
}

function typeOf(field: protobuf.Field): string {
  const { resolvedType } = field.resolve();
  const type = resolvedType ? linkTo(fullName(resolvedType)) : field.type;
  if (field instanceof protobuf.MapField) return `map from ${field.keyType} to ${type}`;
  return field.repeated ? `list of ${type}` : type;
}

/** Includes the service in the name, because both services have calls with the same name. */
const methodName = (method: protobuf.Method): string => `${method.parent?.name}.${method.name}`;

const linkToMethod = (method: protobuf.Method): string =>
  `[${method.name}](#${anchorOf(methodName(method))})`;

const linkTo = (name: string): string => `[${name}](#${anchorOf(name)})`;

/** Returns the anchor that GitHub generates for a heading. */
const anchorOf = (heading: string): string => heading.toLowerCase().replaceAll('.', '');

/** Escapes a proto comment for Markdown, except for the code in backticks. */
function escapeComment(comment: string | null): string {
  return (comment ?? '')
    .split(/(`[^`]*`)/)
    .map((part) => (part.startsWith('`') ? part : escapeMarkdown(part)))
    .join('');
}

const oneLine = (comment: string): string => comment.replace(/\s*\n\s*/g, ' ');
