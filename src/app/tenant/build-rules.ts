import { posix } from 'node:path';
import {
  allowAny,
  allowOneOf,
  allRules,
  eachItemRule,
  formatSettingValue,
  mappingRule,
  type PolicyFault,
  type PolicyRule,
  ruleForKeys,
  stringRule,
  tenantRulesAt,
} from './rule.ts';
import { extraHostsRule, isInsideRelease, labelsRule, ulimitsRule } from './service-rules.ts';

/** Requires a directory or file in the repository. */
const inside = (instead: string): PolicyRule =>
  stringRule((path, scope) =>
    isInsideRelease(path, scope) ? undefined : { what: `${path} is outside the repository`, instead },
  );

/**
 * Returns the paths that a build reads on the node. Compose prints some relative to the context.
 */
export function filesOfBuild(build: unknown): string[] {
  const { context, dockerfile, additional_contexts: more } = (build ?? {}) as Record<string, unknown>;
  if (typeof context !== 'string') return [];
  const file = posix.resolve(context, typeof dockerfile === 'string' ? dockerfile : 'Dockerfile');
  const directories = Object.values(more ?? {}).filter((each) => typeof each === 'string');
  return [context, file, `${file}.dockerignore`, posix.join(context, '.dockerignore'), ...directories];
}

const FRONTEND = /^(docker[.]io[/])?docker[/]dockerfile(-upstream)?(:[\w.-]+)?(@sha256:[\da-f]+)?$/;

/**
 * Finds a Dockerfile frontend other than Docker's own. Such a frontend could request the cache
 * mounts of all apps from the builder.
 */
export function findCustomFrontend(dockerfile: string): { name: string; line: number } | undefined {
  // BuildKit treats a file that is entirely JSON as the settings of a frontend.
  if (/^\ufeff?(?:#!.*)?\s*\{/.test(dockerfile)) return { name: '{', line: 1 };
  // The `syntax` directive takes effect only above the first instruction.
  const [head = ''] = dockerfile.split(/^[ \t]*(?:FROM|ARG)\s/im);
  for (const [index, text] of head.split('\n').entries()) {
    const name = /^\W*syntax["\s]*[=:]["\s]*([^\s",}]+)/i.exec(text)?.[1];
    if (name !== undefined && !FRONTEND.test(name)) return { name, line: index + 1 };
  }
  return undefined;
}

/** Returns a line of the Dockerfile that is not allowed for tenants, if there is one. */
export function dockerfileFault(text: string): (Omit<PolicyFault, 'path'> & { line: number }) | undefined {
  const frontend = findCustomFrontend(text);
  if (frontend) {
    const { name: needle, line } = frontend;
    const instead = 'Remove that line, or use `docker/dockerfile:1`.';
    const source = needle === '{' ? 'a Dockerfile in JSON format' : needle;
    return { line, what: `custom frontends are not allowed for tenants (${source})`, instead, needle };
  }
  // The builder enforces this rule wherever `ADD` appears. This scan only adds the line number.
  for (const [index, line] of text.split('\n').entries()) {
    const url = /^\s*(?:ONBUILD\s+)?ADD\s.*?((?:https?|git|ssh):\/\/[^\s",]+|git@\S+)/i.exec(line)?.[1];
    if (url === undefined) continue;
    const instead = 'Download the file with `RUN`, or add it to the repository.';
    return {
      line: index + 1,
      what: `\`ADD\` would download ${formatSettingValue(url)} from the node's own network`,
      instead,
      needle: url,
    };
  }
  return undefined;
}

const context = stringRule((path, scope) => {
  if (isInsideRelease(path, scope)) return undefined;
  const instead =
    'Use a directory in the repository, or an image with `FROM` in the Dockerfile. To share files between services, use a build stage and `target`.';
  return { what: `${path} is not a directory in the repository`, instead };
});

/** buildx would treat everything after a "=" in the name as the directory. */
const contextNames: PolicyRule = (value, path) =>
  Object.keys(value ?? {})
    .filter((name) => name.includes('='))
    .map((name) => ({
      path: [...path, name],
      what: 'the name contains "="',
      instead: 'Choose another name.',
      needle: name,
    }));

const rules = mappingRule(
  tenantRulesAt('services.*.build', {
    provenance: allowOneOf(['true', 'false', 'mode=min', 'mode=max']),
    // Any other value could name a scanner image, which can read the build.
    sbom: allowOneOf(['true', 'false']),
    labels: labelsRule,
    ulimits: ulimitsRule,
    extra_hosts: extraHostsRule,
    args: (value, path) =>
      Object.keys(value ?? {})
        .filter((name) => name.startsWith('BUILDKIT_'))
        .map((name) => ({
          path: [...path, name],
          what: 'this argument is reserved for covey',
          instead: 'Remove it.',
          needle: name,
        })),
    dockerfile_inline: stringRule(dockerfileFault),
    context: inside('Use a directory in the repository. Add code from other repositories as a submodule.'),
    dockerfile: allowAny, // `buildRule` checks its full path
    additional_contexts: allRules(contextNames, eachItemRule(context)),
    network: allowOneOf(['none', 'default'], 'Remove it. A build can reach the internet, but not the node.'),
    secrets: eachItemRule(
      mappingRule({
        ...ruleForKeys('target uid gid mode', allowAny),
        // For a secret without a file, buildx would read the node's file with the secret's name.
        source: stringRule((name, { fileSecrets }) =>
          fileSecrets.includes(name)
            ? undefined
            : {
                what: `secret ${name} is not a file in the repository`,
                instead: 'Declare the secret with `file`.',
              },
        ),
      }),
    ),
  }),
);

export const buildRule: PolicyRule = (value, path, scope) => {
  const [context, ...files] = filesOfBuild(value).slice(0, 4);
  const [outside] = files.filter((file) => !isInsideRelease(file, scope));
  const isContextInside = context !== undefined && isInsideRelease(context, scope);
  if (!isContextInside || outside === undefined) return rules(value, path, scope);
  const at = (value as { dockerfile?: unknown }).dockerfile === 'Dockerfile' ? 'context' : 'dockerfile';
  const instead = 'Commit the file itself to the repository.';
  const fault = {
    path: [...path, at],
    what: `${formatSettingValue(outside)} is outside the repository`,
    instead,
  };
  return [...rules(value, path, scope), fault];
};

export const inRepositoryRule = inside('Add the file to the repository, and use its relative path.');
