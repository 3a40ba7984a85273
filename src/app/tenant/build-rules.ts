import { posix } from 'node:path';
import { alike, any, both, each, type Fault, map, never, oneOf, type Rule, shown, text } from './rule.ts';
import { hosts, isInside, labels, ulimits } from './service-rules.ts';

const PLAIN = 'Remove it. A build can use only the repository and the files that its Dockerfile downloads.';

/** A folder or file of the repository. */
const inside = (instead: string): Rule =>
  text((path, about) =>
    isInside(path, about) ? undefined : { what: `${path} is outside the repository`, instead },
  );

/** The files that a build reads on the node: compose prints some of them below the context. */
export function filesOfBuild(build: unknown): string[] {
  const { context, dockerfile, additional_contexts: more } = (build ?? {}) as Record<string, unknown>;
  if (typeof context !== 'string') return [];
  const file = posix.resolve(context, typeof dockerfile === 'string' ? dockerfile : 'Dockerfile');
  const folders = Object.values(more ?? {}).filter((each) => typeof each === 'string');
  return [context, file, `${file}.dockerignore`, posix.join(context, '.dockerignore'), ...folders];
}

const FRONTEND = /^(docker[.]io[/])?docker[/]dockerfile(-upstream)?(:[\w.-]+)?(@sha256:[\da-f]+)?$/;

/**
 * Another program than Docker's own that would read a Dockerfile: it can ask the builder for the
 * cache mounts of all apps.
 */
function strangeFrontend(dockerfile: string): { name: string; line: number } | undefined {
  // BuildKit takes a whole file of JSON for the settings of such a program.
  if (/^\ufeff?(?:#!.*)?\s*\{/.test(dockerfile)) return { name: '{', line: 1 };
  // It counts only above the first instruction.
  const [head = ''] = dockerfile.split(/^[ \t]*(?:FROM|ARG)\s/im);
  for (const [index, text] of head.split('\n').entries()) {
    const name = /^\W*syntax["\s]*[=:]["\s]*([^\s",}]+)/i.exec(text)?.[1];
    if (name !== undefined && !FRONTEND.test(name)) return { name, line: index + 1 };
  }
  return undefined;
}

/** A line of a Dockerfile that a tenant's may not have. */
export function dockerfileFault(text: string): (Omit<Fault, 'path'> & { line: number }) | undefined {
  const frontend = strangeFrontend(text);
  if (frontend) {
    const { name: needle, line } = frontend;
    const instead = 'Remove that line, or use `docker/dockerfile:1`.';
    const source = needle === '{' ? 'a Dockerfile in JSON format' : needle;
    return { line, what: `custom frontends are not allowed for tenants (${source})`, instead, needle };
  }
  // The builder refuses it too, wherever it stands: only that counts, and this says where.
  for (const [index, line] of text.split('\n').entries()) {
    const url = /^\s*(?:ONBUILD\s+)?ADD\s.*?((?:https?|git|ssh):\/\/[^\s",]+|git@\S+)/i.exec(line)?.[1];
    if (url === undefined) continue;
    const instead = 'Download the file with `RUN`, or add it to the repository.';
    return {
      line: index + 1,
      what: `\`ADD\` would download ${shown(url)} from the node's own network`,
      instead,
      needle: url,
    };
  }
  return undefined;
}

const context = text((path, about) => {
  if (isInside(path, about)) return undefined;
  const instead =
    'Use a directory in the repository, or an image with `FROM` in the Dockerfile. To share files between services, use a build stage and `target`.';
  return { what: `${path} is not a directory in the repository`, instead };
});

/** Behind a "=" buildx takes the rest of the name for the folder. */
const contextNames: Rule = (value, path) =>
  Object.keys(value ?? {})
    .filter((name) => name.includes('='))
    .map((name) => ({
      path: [...path, name],
      what: 'the name contains "="',
      instead: 'Choose another name.',
      needle: name,
    }));

const rules = map({
  ...alike('no_cache platforms pull', any),
  provenance: oneOf(['true', 'false', 'mode=min', 'mode=max']),
  // It could name an image that looks at what is built.
  sbom: oneOf(['true', 'false']),
  shm_size: any,
  target: any,
  labels,
  ulimits,
  extra_hosts: hosts,
  args: (value, path) =>
    Object.keys(value ?? {})
      .filter((name) => name.startsWith('BUILDKIT_'))
      .map((name) => ({
        path: [...path, name],
        what: 'this argument is reserved for covey',
        instead: 'Remove it.',
        needle: name,
      })),
  dockerfile_inline: text(dockerfileFault),
  context: inside('Use a directory in the repository. Add code from other repositories as a submodule.'),
  dockerfile: any, // by its full path: see below
  additional_contexts: both(contextNames, each(context)),
  network: oneOf(['none', 'default'], 'Remove it. A build can reach the internet, but not the node.'),
  secrets: each(
    map({
      ...alike('target uid gid mode', any),
      // Of a secret without one buildx would read the file that is called as it is, of the node.
      source: text((name, { inFiles }) =>
        inFiles.includes(name)
          ? undefined
          : {
              what: `secret ${name} is not a file in the repository`,
              instead: 'Declare the secret with `file`.',
            },
      ),
    }),
  ),
  ...alike('cache_from cache_to entitlements isolation privileged ssh tags', never(PLAIN)),
});

export const buildRule: Rule = (value, path, about) => {
  const [context, ...files] = filesOfBuild(value).slice(0, 4);
  const [strange] = files.filter((file) => !isInside(file, about));
  const isOwn = context !== undefined && isInside(context, about);
  if (!isOwn || strange === undefined) return rules(value, path, about);
  const at = (value as { dockerfile?: unknown }).dockerfile === 'Dockerfile' ? 'context' : 'dockerfile';
  const instead = 'Commit the file itself to the repository.';
  const fault = { path: [...path, at], what: `${shown(strange)} is outside the repository`, instead };
  return [...rules(value, path, about), fault];
};

export const insideRule = inside('Add the file to the repository, and use its relative path.');
