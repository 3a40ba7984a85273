import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CoveyError } from '../../src/lib/errors.ts';
import { exclusive } from '../exclusive.ts';
import { capture, run } from '../run.ts';

/** One package source in the host's apt configuration. */
export interface AptSource {
  uri: string;
  suites: string[];
  components: string[];
  /** The path of the keyring, if the source specifies one. */
  signedBy: string | undefined;
}

/** The Debian mirror that the host uses. */
export interface Mirror {
  /** The URL of the main archive. */
  archive: string;
  /** The URL of the security archive, if the host uses one. */
  security: string | undefined;
  components: string[];
  keyring: string;
  /** The host's apt.conf lines about the age of release files, which are old on a frozen mirror. */
  aptConf: string[];
}

const debianKeyring = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** Parses one file of apt sources in deb822 form (`*.sources`). */
export function parseDeb822(text: string): AptSource[] {
  const sources: AptSource[] = [];
  for (const stanza of text.replace(/^#.*\n?/gm, '').split(/\n\s*\n/)) {
    const fields = new Map<string, string[]>();
    let current: string[] = [];
    for (const line of stanza.split('\n')) {
      const field = /^([A-Za-z-]+):(.*)$/.exec(line);
      if (field) {
        current = [];
        fields.set((field[1] ?? '').toLowerCase(), current);
      }
      current.push(...(field ? (field[2] ?? '') : line).trim().split(/\s+/).filter(Boolean));
    }
    if (!fields.get('types')?.includes('deb') || fields.get('enabled')?.[0] === 'no') continue;
    for (const uri of fields.get('uris') ?? []) {
      sources.push({
        uri: uri.replace(/\/$/, ''),
        suites: fields.get('suites') ?? [],
        components: fields.get('components') ?? [],
        signedBy: fields.get('signed-by')?.[0],
      });
    }
  }
  return sources;
}

/** Parses one file of apt sources in one-line form (`*.list`). */
export function parseOneLine(text: string): AptSource[] {
  const sources: AptSource[] = [];
  for (const line of text.split('\n')) {
    const entry = /^deb\s+(?:\[([^\]]*)\]\s+)?(\S+)\s+(\S+)(.*)$/.exec(line.replace(/#.*$/, '').trim());
    if (!entry) continue;
    sources.push({
      uri: (entry[2] ?? '').replace(/\/$/, ''),
      suites: [entry[3] ?? ''],
      components: (entry[4] ?? '').trim().split(/\s+/).filter(Boolean),
      signedBy: /signed-by=(\S+)/.exec(entry[1] ?? '')?.[1],
    });
  }
  return sources;
}

/**
 * Selects the source that serves a Debian release and the one that serves its security suite.
 * Returns undefined if no source serves a Debian release.
 */
export function chooseMirror(sources: readonly AptSource[]): Omit<Mirror, 'aptConf'> | undefined {
  const releases = /^(bullseye|bookworm|trixie|forky|sid|oldstable|stable|testing|unstable)$/;
  const main = sources.find((source) => source.suites.some((suite) => releases.test(suite)));
  if (!main) return undefined;
  const security = sources.find((source) => source.suites.some((suite) => suite.endsWith('-security')));
  return {
    archive: main.uri,
    security: security?.uri,
    components: ['main'],
    keyring: main.signedBy ?? debianKeyring,
  };
}

/**
 * Returns the mirror that the host's apt uses. Throws `refused` if the host does not run Debian.
 */
export async function machineMirror(etc = '/etc/apt'): Promise<Mirror> {
  const sources: AptSource[] = [];
  for (const name of await readdir(join(etc, 'sources.list.d')).catch(() => [] as string[])) {
    if (!/\.(sources|list)$/.test(name)) continue;
    const text = await readFile(join(etc, 'sources.list.d', name), 'utf8');
    sources.push(...(name.endsWith('.list') ? parseOneLine(text) : parseDeb822(text)));
  }
  sources.push(...parseOneLine(await readFile(join(etc, 'sources.list'), 'utf8').catch(() => '')));
  const mirror = chooseMirror(sources);
  if (!mirror) {
    throw new CoveyError(
      'refused',
      `Cannot build the base images from Debian packages: ${etc} lists no Debian archive.`,
      {
        hint: 'Make an image registry reachable, or run the lab on Debian.',
      },
    );
  }
  const settings = await run(['apt-config', 'dump']);
  return {
    ...mirror,
    aptConf: settings.split('\n').filter((line) => /^Acquire::Check-(Valid-Until|Date) /.test(line)),
  };
}

/** Returns the packages that are not installed. */
async function missingPackages(packages: readonly string[]): Promise<string[]> {
  const missing: string[] = [];
  for (const name of packages) {
    const { stdout } = await capture(['dpkg-query', '-W', '-f=$' + '{Status}', name]);
    if (!stdout.endsWith('ok installed')) missing.push(name);
  }
  return missing;
}

const lockWait = ['-o', 'DPkg::Lock::Timeout=300'];
let listsAreFresh = false;

/**
 * Installs the missing packages, without recommended ones, and returns their names. Needs root on
 * Debian. Holds a host-wide lock, because apt does not wait for another `update` to finish.
 */
export async function aptInstall(packages: readonly string[], signal?: AbortSignal): Promise<string[]> {
  if ((await missingPackages(packages)).length === 0) return [];
  return exclusive(
    'covey-apt',
    () => undefined,
    signal,
    async () => {
      const missing = await missingPackages(packages);
      if (missing.length === 0) return [];
      const options = { env: { DEBIAN_FRONTEND: 'noninteractive', LC_ALL: 'C' }, ...(signal && { signal }) };
      if (!listsAreFresh) await run(['apt-get', ...lockWait, 'update', '-qq'], options);
      listsAreFresh = true;
      await run(
        ['apt-get', ...lockWait, 'install', '-y', '-qq', '--no-install-recommends', ...missing],
        options,
      );
      return missing;
    },
  );
}
