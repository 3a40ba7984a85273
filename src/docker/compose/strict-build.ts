import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { z } from 'zod';
import { type RunOptions, run } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';

/**
 * What a Dockerfile loads by `ADD URL`, BuildKit fetches from the node itself, which reaches more
 * than any container: Consul's API, for one. A base image may say so too, by ONBUILD.
 */
const POLICY = {
  rules: ['http://*', 'https://*', 'git://*', 'ssh://*'].map((identifier) => ({
    action: 'DENY',
    selector: { identifier },
  })),
};

const word = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const words = z.record(z.string(), word.nullable()).nullish();

/** As `docker compose config` prints what a tenant may say of a build. */
const build = z.looseObject({
  context: z.string(),
  dockerfile: z.string().nullish(),
  dockerfile_inline: z.string().nullish(),
  args: words,
  labels: words,
  additional_contexts: words,
  extra_hosts: z.array(z.string()).nullish(),
  network: z.string().nullish(),
  no_cache: z.boolean().nullish(),
  platforms: z.array(z.string()).nullish(),
  provenance: word.nullish(),
  sbom: word.nullish(),
  secrets: z.array(z.looseObject({ source: z.string(), target: z.string().nullish() })).nullish(),
  shm_size: word.nullish(),
  target: z.string().nullish(),
  ulimits: z
    .record(z.string(), z.union([z.number(), z.looseObject({ soft: z.number(), hard: z.number() })]))
    .nullish(),
});

const config = z.looseObject({
  secrets: z.record(z.string(), z.looseObject({ file: z.string().nullish() }).nullable()).nullish(),
});

/** A comma in a value is no end of it. */
const csv = (...fields: string[]) => fields.map((field) => `"${field.replaceAll('"', '""')}"`).join(',');

/** Buildx would take the file or the variable that is called as the secret is, of the node. */
function fileOf(secret: string, declared: { file?: string | null | undefined } | null | undefined): string {
  if (declared?.file) return declared.file;
  throw new CoveyError('refused', `The build secret ${secret} is not a file in the repository.`, {
    hint: 'Declare the secret with `file` in the compose file.',
  });
}

export interface StrictBuild {
  project: string;
  service: string;
  /** Of the image. */
  name: string;
  /** Below it BuildKit puts what RUN starts: its limits are those of the build. */
  cgroup?: string | undefined;
}

/**
 * How `buildx build` makes a tenant's service, as `docker compose build` would, which can't say in
 * which cgroup. It takes nothing of other apps: images from registries, and its own caches.
 * `read`: the file as compose prints it, `$` not doubled.
 */
export function strictBuild(read: unknown, { project, service, name, cgroup }: StrictBuild) {
  const { services, secrets } = config.parse(read);
  const asked = build.parse((services as Record<string, { build: unknown }>)[service]?.build);
  const option = (flag: string, value: string | null | undefined) => (value ? [`--${flag}=${value}`] : []);
  const pairs = (flag: string, values: z.output<typeof words>) =>
    Object.entries(values ?? {}).map(
      ([key, value]) => `--${flag}=${value === null ? key : `${key}=${value}`}`,
    );
  const file = path.resolve(asked.context, asked.dockerfile ?? 'Dockerfile');
  const labels = {
    ...asked.labels,
    'com.docker.compose.project': project,
    'com.docker.compose.service': service,
  };
  const args = [
    ...['build', '--progress=plain', '--load', '--pull', `--tag=${name}`],
    ...option('cgroup-parent', cgroup),
    ...(asked.dockerfile_inline ? ['--file=-'] : [`--file=${file}`]),
    // Else a cache mount (RUN --mount=type=cache) is that of all apps which call theirs so.
    ...pairs('build-arg', { ...asked.args, BUILDKIT_CACHE_MOUNT_NS: project }),
    ...pairs('label', labels),
    ...pairs('build-context', asked.additional_contexts),
    // Compose prints NAME=ADDRESS.
    ...(asked.extra_hosts ?? []).map((host) => `--add-host=${host.replace('=', ':')}`),
    ...(asked.secrets ?? []).map(
      ({ source, target }) =>
        `--secret=${csv('type=file', `id=${target || source}`, `src=${fileOf(source, secrets?.[source])}`)}`,
    ),
    ...Object.entries(asked.ulimits ?? {}).map(([key, limit]) =>
      typeof limit === 'number' ? `--ulimit=${key}=${limit}` : `--ulimit=${key}=${limit.soft}:${limit.hard}`,
    ),
    ...option('network', asked.network),
    ...option('platform', asked.platforms?.join(',')),
    ...option('provenance', asked.provenance),
    ...option('sbom', asked.sbom),
    ...option('shm-size', asked.shm_size),
    ...option('target', asked.target),
    ...(asked.no_cache ? ['--no-cache'] : []),
    asked.context,
  ];
  return { args, ...(asked.dockerfile_inline ? { input: asked.dockerfile_inline } : {}) };
}

/**
 * Builds them one after the other, by a program that stands for `buildx`. They load nothing but
 * images and their own folders.
 */
export async function buildStrictly(
  read: unknown,
  wanted: readonly StrictBuild[],
  options: RunOptions,
  buildx = 'docker-buildx',
): Promise<void> {
  const folder = await mkdtemp(path.join(tmpdir(), 'covey-build-'));
  try {
    const file = path.join(folder, 'policy.json');
    await writeFile(file, JSON.stringify(POLICY));
    // Else it runs git in the context, by the settings of a repository that may lie there.
    const settings = { EXPERIMENTAL_BUILDKIT_SOURCE_POLICY: file, BUILDX_GIT_INFO: 'false' };
    const env = { ...options.env, ...settings };
    for (const each of wanted) {
      const { args, ...input } = strictBuild(read, each);
      await run(buildx, args, { ...options, ...input, env, label: `docker buildx build (${each.service})` });
    }
  } finally {
    await rm(folder, { recursive: true });
  }
}
