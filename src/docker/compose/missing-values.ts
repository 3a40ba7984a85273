import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import type { ProjectModel } from '../../app/compose/model.ts';
import type { CommandResult } from '../../lib/command.ts';
import { asCoveyError, ignoreCode } from '../../lib/errors.ts';
import { hasCode } from '../../lib/files.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { parseConfigOutput } from './model.ts';
import { DEFAULT_COMPOSE_FILES, isPinnedRelease } from './release-files.ts';

/** A project whose model is loaded by `docker compose config`. */
export interface ModelSource {
  dir: string;
  /** The name of the compose file in errors. Default: the file that compose finds in `dir`. */
  file?: string;
  /** Runs `docker compose config` with these flags; no profiles means those that `.env` enables. */
  config(flags: readonly string[], profiles: readonly string[]): Promise<CommandResult>;
}

/**
 * Returns warnings for everything that compose silently drops: unset variables, missing env files,
 * secrets that no service lists, and keys that it accepts without implementing them.
 * @param loaded the model, and the log of the `docker compose config` that printed it
 */
export async function missingValueWarnings(
  source: ModelSource,
  loaded: { model: ProjectModel; log: string },
): Promise<Problem[]> {
  const unset = [...unsetVariableWarnings(loaded.log), ...(await unsetSourceWarnings(source, loaded.model))];
  const written = await loadUninterpolated(source);
  if (written === undefined) return unset;
  const active = Object.keys(loaded.model.services);
  return [
    ...unset,
    ...(await envFileWarnings(source.dir, written, active)),
    ...unusedSecretWarnings(written),
    ...ignoredKeyWarnings(written),
  ];
}

function unsetVariableWarnings(log: string): Problem[] {
  const found = log.matchAll(/The \\?"(\w+)\\?" variable is not set/g);
  const names = [...new Set([...found].map(([, name]) => name))].sort();
  if (names.length === 0) return [];
  const subject = names.length === 1 ? `variable ${names[0]} is` : `variables ${names.join(', ')} are`;
  return [
    createWarning('variable-unset', {
      subject: names.join(', '),
      message: `The ${subject} not set, so compose uses an empty string. Nodes read variables only from a committed .env.`,
      fix: 'For a password, write `NAME:` without a value under `environment`, and run `covey secret set APP NAME`.',
    }),
  ];
}

/** Compose reads the variable of such a secret or config only when it starts the container. */
async function unsetSourceWarnings({ config }: ModelSource, model: ProjectModel): Promise<Problem[]> {
  const sources = (['secret', 'config'] as const).flatMap((kind) =>
    Object.entries(model[`${kind}s`] ?? {}).flatMap(([name, source]) =>
      source?.environment ? [{ kind, name, variable: source.environment }] : [],
    ),
  );
  if (sources.length === 0) return [];
  const printed = await config(['--environment'], []).catch((thrown) => {
    // `covey check` may run an older compose, which cannot list the variables.
    if (!asCoveyError(thrown).message.includes('unknown flag')) throw thrown;
  });
  if (!printed) return [];
  return sources
    .filter(({ variable }) => !`\n${printed.stdout}`.includes(`\n${variable}=`))
    .map(({ kind, name, variable }) =>
      createWarning('secret-source-unset', {
        subject: `${kind} ${name}`,
        message: `The ${kind} ${name} has no value: the variable ${variable} is not set in a committed .env.`,
        fix: 'For a password, use a secret with `external: true`, and run `covey secret set APP NAME`.',
      }),
    );
}

const envFile = z.union([z.string(), z.object({ path: z.string() }).transform((file) => file.path)]);
const secrets = z
  .array(z.union([z.string(), z.object({ source: z.string() }).transform((secret) => secret.source)]))
  .nullish();
const service = z.object({
  env_file: z.array(envFile).nullish(),
  secrets,
  build: z.object({ secrets }).nullish(),
  pull_refresh_after: z.unknown().optional(),
});
const network = z.object({ ipam: z.object({ options: z.unknown().optional() }).nullish() });

/** The output of `--no-interpolate`: not a `ProjectModel`, but with short syntax and the keys that a model lacks. */
const uninterpolated = z.object({
  services: z.record(z.string(), service).default({}),
  networks: z.record(z.string(), network.nullable()).nullish(),
  secrets: z.record(z.string(), z.unknown()).nullish(),
});
type Uninterpolated = z.output<typeof uninterpolated>;

/** Returns undefined if there is nothing to warn about, or compose cannot print that form. */
async function loadUninterpolated({ dir, config }: ModelSource): Promise<Uninterpolated | undefined> {
  if ((await isPinnedRelease(dir)) || !(await mentionsDroppedKeys(dir))) return undefined;
  // Some valid files load only with their variables. Warnings must not fail those.
  const printed = await config(['--format', 'json', '--no-interpolate'], []).catch(ignoreCode('failed'));
  return printed ? uninterpolated.safeParse(parseConfigOutput(printed.stdout)).data : undefined;
}

function unusedSecretWarnings({ services, secrets: declared }: Uninterpolated): Problem[] {
  const used = Object.values(services).flatMap((each) => [
    ...(each.secrets ?? []),
    ...(each.build?.secrets ?? []),
  ]);
  if (used.some((name) => name.includes('$'))) return [];
  return Object.keys(declared ?? {})
    .filter((name) => !used.includes(name))
    .map((name) =>
      createWarning('secret-unused', {
        subject: name,
        message: `The compose file declares the secret ${name}, but no service receives it.`,
        fix: 'List the secret under `secrets` in the service that needs it.',
      }),
    );
}

function ignoredKeyWarnings({ services, networks }: Uninterpolated): Problem[] {
  return [
    ...Object.entries(services).flatMap(([name, each]) =>
      each.pull_refresh_after ? [[`service ${name}`, 'pull_refresh_after']] : [],
    ),
    ...Object.entries(networks ?? {}).flatMap(([name, each]) =>
      each?.ipam?.options ? [[`network ${name}`, 'ipam.options']] : [],
    ),
  ].map(([owner, key]) =>
    createWarning('key-ignored', {
      subject: `${owner}: ${key}`,
      message: `In ${owner}, \`${key}\` has no effect: Docker Compose does not implement it.`,
    }),
  );
}

/** A node creates an empty `.env` if the commit has none, so empty counts as missing. */
async function envFileWarnings(
  dir: string,
  { services }: Uninterpolated,
  active: readonly string[],
): Promise<Problem[]> {
  const uses = active
    .flatMap((name) => (services[name]?.env_file ?? []).map((file) => ({ service: name, file })))
    .filter(({ file }) => !file.includes('$'));
  const warnings: Problem[] = [];
  for (const [file, users] of Map.groupBy(uses, (use) => use.file)) {
    if ((await stat(path.resolve(dir, file)).catch(ignoreMissing))?.size) continue;
    const names = users.map(({ service }) => service).join(', ');
    const subject = path.relative(dir, path.resolve(dir, file));
    const message = `The \`env_file\` ${subject} of ${names} is empty or not committed, so it sets no variables.`;
    warnings.push(createWarning('env-file-empty', { subject, message }));
  }
  return warnings;
}

/** Saves most deploys a second compose process. */
async function mentionsDroppedKeys(dir: string): Promise<boolean> {
  for (const name of ['.env', ...DEFAULT_COMPOSE_FILES]) {
    const text = await readFile(path.join(dir, name), 'utf8').catch(ignoreMissing);
    if (text && /env_file|secrets|pull_refresh_after|ipam|include|extends|COMPOSE_FILE/.test(text))
      return true;
  }
  return false;
}

function ignoreMissing(thrown: unknown): undefined {
  if (!hasCode(thrown, 'ENOENT', 'ENOTDIR', 'EISDIR')) throw thrown;
}
