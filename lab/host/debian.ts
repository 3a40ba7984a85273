import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { docker } from '../docker.ts';
import { run } from '../run.ts';
import { digest, host } from '../settings.ts';
import { aptInstall, type Mirror } from './apt.ts';

const EXTRA_CA_DIR = '/usr/local/share/ca-certificates';
const CA_BUNDLE = '/etc/ssl/certs/ca-certificates.crt';

/**
 * Returns the files of the additional CA certificates that the host trusts. Builds inside
 * containers must trust them too.
 */
async function extraCertificates(): Promise<string[]> {
  const files = (await readdir(EXTRA_CA_DIR).catch(() => [] as string[]))
    .filter((name) => name.endsWith('.crt'))
    .map((name) => join(EXTRA_CA_DIR, name));
  if (files.length === 0 && host.extraCa && host.extraCa !== CA_BUNDLE) files.push(host.extraCa);
  return files;
}

/** Returns the apt sources of a release in deb822 format. */
function releaseSources(mirror: Mirror, release: string): string {
  const stanza = (uri: string, suites: string): string =>
    `Types: deb\nURIs: ${uri}\nSuites: ${suites}\nComponents: ${mirror.components.join(' ')}\nSigned-By: ${mirror.keyring}\n`;
  const parts = [stanza(mirror.archive, `${release} ${release}-updates`)];
  if (mirror.security) parts.push(stanza(mirror.security, `${release}-security`));
  return parts.join('\n');
}

// Omit the same files as the official slim images, and stop apt from caching packages and starting
// services.
const MMDEBSTRAP_OPTIONS = [
  '--variant=minbase',
  '--include=ca-certificates',
  ...['doc', 'man', 'info', 'locale', 'groff', 'lintian'].map(
    (name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`,
  ),
  '--dpkgopt=force-unsafe-io',
  '--dpkgopt=path-include=/usr/share/doc/*/copyright',
  '--customize-hook=echo "APT::Keep-Downloaded-Packages \\"false\\";" > "$1/etc/apt/apt.conf.d/docker-clean"',
  // apt cleans up only the caches that are enabled, so delete these before disabling them.
  '--customize-hook=rm -f "$1"/var/cache/apt/*.bin',
  '--customize-hook=echo "Dir::Cache::pkgcache \\"\\"; Dir::Cache::srcpkgcache \\"\\";" >> "$1/etc/apt/apt.conf.d/docker-clean"',
  '--customize-hook=echo "Acquire::Languages \\"none\\";" > "$1/etc/apt/apt.conf.d/docker-no-languages"',
  '--customize-hook=printf "#!/bin/sh\\nexit 101\\n" > "$1/usr/sbin/policy-rc.d" && chmod +x "$1/usr/sbin/policy-rc.d"',
];

/**
 * Returns a hash of everything that `buildDebianImage` puts into an image, except the packages. The
 * image is rebuilt when the hash changes.
 */
export async function debianDigest(release: string): Promise<string> {
  const certificates = await extraCertificates();
  return digest(
    release,
    ...MMDEBSTRAP_OPTIONS,
    ...(await Promise.all(certificates.map((file) => readFile(file)))),
  );
}

/**
 * Builds and tags a base image of a Debian release from Debian's packages. Needs root on Debian.
 */
export async function buildDebianImage(
  release: string,
  tag: string,
  label: string,
  mirror: Mirror,
  signal?: AbortSignal,
): Promise<void> {
  await aptInstall(['mmdebstrap'], signal);
  const workDir = await mkdtemp(join(tmpdir(), 'covey-debian-'));
  try {
    const sources = join(workDir, 'debian.sources');
    const tar = join(workDir, 'root.tar');
    await writeFile(sources, releaseSources(mirror, release));
    const certificates = await extraCertificates();
    const aptConf = join(workDir, 'host.conf');
    await writeFile(aptConf, `${mirror.aptConf.join('\n')}\n`);
    const hooks = certificates.map(
      (file, index) => `--customize-hook=cp ${file} "$1${EXTRA_CA_DIR}/extra-${index}.crt"`,
    );
    if (certificates.length > 0) hooks.push('--customize-hook=chroot "$1" update-ca-certificates');
    // The host's apt settings also apply during the build: the package lists of a testing release
    // expire.
    const apt = `--aptopt=${aptConf}`;
    await run(
      ['mmdebstrap', '--quiet', ...MMDEBSTRAP_OPTIONS, apt, ...hooks, release, tar, sources],
      signal && { signal },
    );
    const changes = ['CMD ["bash"]', `LABEL ${label}`];
    if (certificates.length > 0) changes.push(`ENV NODE_EXTRA_CA_CERTS=${CA_BUNDLE}`);
    await docker(
      ['import', ...changes.flatMap((change) => ['--change', change]), tar, tag],
      signal && { signal },
    );
  } finally {
    await rm(workDir, { recursive: true, force: true });
  }
}
