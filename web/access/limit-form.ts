import type { Limits__Output as Limits } from '../../src/generated/covey/v1/Limits.ts';
import { parseSize, SIZE_SUFFIXES } from '../../src/lib/bytes.ts';
import { unlessInvalid } from '../../src/lib/errors.ts';
import { t } from '../i18n.ts';

/** A tenant's limits as the user types them. Each key is also the name of the CLI option. */
export type LimitForm = Record<
  'repo' | 'domain' | 'node' | 'apps' | 'cpus' | 'memory' | 'disk' | 'images' | 'ports' | 'runtime',
  string
>;

const MAX_PORT = 65_535;

const splitList = (text: string): string[] =>
  text
    .split(/\s+/)
    .map((item) => item.replace(/,$/, ''))
    .filter(Boolean);

/** Converts a size such as `4G` to bytes. Returns 0 for any other text. */
const bytesOf = (text: string): number => unlessInvalid(() => parseSize(text)) ?? 0;

/** Formats a size without rounding, so that saving the form does not change an untouched limit. */
function formatExactSize(bytes = 0): string {
  const texts = SIZE_SUFFIXES.map((unit, power) => `${Number((bytes / 1024 ** power).toFixed(3))}${unit}`);
  const exact = bytes > 0 ? texts.filter((text) => bytesOf(text) === bytes) : [];
  return exact.sort((a, b) => a.length - b.length)[0] ?? String(bytes || '');
}

export const limitFormOf = (limits: Limits | null | undefined): LimitForm => ({
  repo: limits?.repositories.join(' ') ?? '',
  domain: limits?.domains.join(' ') ?? '',
  node: limits?.nodes.join(' ') ?? '',
  apps: String(limits?.apps || ''),
  cpus: String(limits?.cpus || ''),
  memory: formatExactSize(limits?.memoryBytes),
  disk: formatExactSize(limits?.diskBytes),
  images: formatExactSize(limits?.imageBytes),
  ports: limits?.firstPort ? `${limits.firstPort}-${limits.lastPort}` : '',
  runtime: limits?.runtime ?? '',
});

/** Converts the form. An invalid amount becomes 0 (no limit), so call `findLimitErrors` first. */
export function parseLimitForm(form: LimitForm): Limits {
  const [, first = 0, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(form.ports.trim()) ?? [];
  return {
    repositories: splitList(form.repo),
    domains: splitList(form.domain),
    nodes: splitList(form.node),
    apps: /^\d{1,9}$/.test(form.apps.trim()) ? Number(form.apps) : 0,
    cpus: /^\d{1,4}(\.\d{1,3})?$/.test(form.cpus.trim()) ? Number(form.cpus) : 0,
    memoryBytes: bytesOf(form.memory),
    diskBytes: bytesOf(form.disk),
    imageBytes: bytesOf(form.images),
    firstPort: Number(first),
    lastPort: Number(last),
    runtime: form.runtime.trim(),
  };
}

/** Returns a message for each invalid amount. The peer validates the lists. */
export function findLimitErrors(form: LimitForm): Partial<LimitForm> {
  const { apps, cpus, memoryBytes, diskBytes, imageBytes, firstPort, lastPort } = parseLimitForm(form);
  const sizeError = t('Enter a size such as 512M or 4G.');
  const checks = [
    ['apps', apps > 0, t('Enter a positive integer.')],
    ['cpus', cpus > 0, t('Enter a number such as 2 or 0.5.')],
    ['memory', memoryBytes > 0, sizeError],
    ['disk', diskBytes > 0, sizeError],
    ['images', imageBytes > 0, sizeError],
    [
      'ports',
      firstPort > 0 && firstPort <= lastPort && lastPort <= MAX_PORT,
      t('Enter a range such as 20000-20099.'),
    ],
  ] as const;
  return Object.fromEntries(
    checks.filter(([key, isValid]) => form[key].trim() && !isValid).map(([key, , message]) => [key, message]),
  );
}

/** Returns the options of `covey user` that change the limits from `before` to `form`. */
export const limitOptionsOf = (form: LimitForm, before: LimitForm): string[] =>
  (Object.keys(form) as (keyof LimitForm)[])
    .filter((key) => form[key].trim() !== before[key])
    .flatMap((key) => {
      const values = splitList(form[key]);
      if (values.length === 0) return [`--${key}`, key === 'node' ? 'all' : 'none'];
      return values.flatMap((value) => [`--${key}`, value]);
    });
