import { posix } from 'node:path';
import { z } from 'zod';

const fileSources = z.record(z.string(), z.object({ file: z.string().nullish() })).nullish();
const buildSchema = z.object({
  context: z.string().nullish(),
  dockerfile: z.string().nullish(),
  dockerfile_inline: z.string().nullish(),
  additional_contexts: z.record(z.string(), z.string()).nullish(),
});
const serviceSchema = z.object({
  build: buildSchema.nullish(),
  volumes: z.array(z.object({ type: z.string().nullish(), source: z.string().nullish() })).nullish(),
});
const modelSchema = z.object({
  services: z.record(z.string(), serviceSchema).default({}),
  secrets: fileSources,
  configs: fileSources,
});

/** A local path that a compose model refers to. */
export interface ReferencedPath {
  kind: 'build context' | 'Dockerfile' | 'file' | 'mounted path';
  /** The absolute path. */
  path: string;
  /** For example `service web` or `secret token`. */
  owner: string;
}

/** Returns the local paths of a model, or none if the model is invalid. */
export function referencedPathsOf(config: unknown): ReferencedPath[] {
  const { services = {}, secrets, configs } = modelSchema.safeParse(config).data ?? {};
  const filesOf = (section: string, sources: z.output<typeof fileSources>): ReferencedPath[] =>
    Object.entries(sources ?? {}).flatMap(([name, { file }]) =>
      file ? [{ kind: 'file', path: file, owner: `${section} ${name}` }] : [],
    );
  const paths = [
    ...Object.entries(services).flatMap(([name, service]) => servicePaths(`service ${name}`, service)),
    ...filesOf('secret', secrets),
    ...filesOf('config', configs),
  ];
  // The others are URLs, images and services.
  return paths.filter(({ path }) => path.startsWith('/'));
}

function servicePaths(owner: string, { build, volumes }: z.output<typeof serviceSchema>): ReferencedPath[] {
  const context = build?.context ?? '';
  const contexts = [context, ...Object.values(build?.additional_contexts ?? {})];
  const hasDockerfile = context.startsWith('/') && !build?.dockerfile_inline;
  const dockerfiles = hasDockerfile ? [posix.resolve(context, build?.dockerfile ?? 'Dockerfile')] : [];
  const mounts = (volumes ?? []).flatMap(({ type, source }) => (type === 'bind' && source ? [source] : []));
  return [
    ...contexts.map((path) => ({ kind: 'build context' as const, path, owner })),
    ...dockerfiles.map((path) => ({ kind: 'Dockerfile' as const, path, owner })),
    ...mounts.map((path) => ({ kind: 'mounted path' as const, path, owner })),
  ];
}
