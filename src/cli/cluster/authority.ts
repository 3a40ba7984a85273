import { createHash, randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { readIfThere, writeNew } from '../../lib/files.ts';
import { loadTls, type TlsMaterial } from '../../rpc/tls.ts';
import { makeBundle } from '../certificates/bundle.ts';
import { folderOf } from '../clusters.ts';

/** What makes nodes of a cluster. It never leaves this machine. */
export interface Authority {
  /** Folder with `ca.pem`, `ca.key`, an operator's certificate, and `node.env`. */
  readonly dir: string;
  /** SHA-256 of `ca.pem` without the ends of its lines, in hex. */
  readonly digest: string;
  /** Of the node that the cluster began with. */
  readonly first: string;
  /** An operator's certificate, issued anew where the last one has ended. */
  operator(): Promise<TlsMaterial>;
  /**
   * All that a node joins with, as `node/install.sh --bundle` reads it. Its certificate is good for
   * the address by which the command reaches it too.
   */
  bundle(
    node: { name: string; address: string; reached: string },
    others: readonly string[],
  ): Promise<string>;
  /** Keeps settings for the nodes to come. */
  keep(settings: Record<string, string>): Promise<void>;
}

export const authorityDir = (cluster: string): string => folderOf('authorities', cluster);

/** The authority in a folder; undefined where none was made, or not to its end. */
export async function openAuthority(dir: string): Promise<Authority | undefined> {
  const [ca, settings] = await Promise.all([
    readIfThere(join(dir, 'ca.pem')),
    readIfThere(join(dir, 'node.env')),
  ]);
  return ca === undefined || settings === undefined ? undefined : authorityOf(dir, ca, settings);
}

/** Makes the authority of a new cluster, whose first node has this address. */
export async function makeAuthority(
  dir: string,
  first: string,
  certificates: '' | 'acme' | 'internal',
): Promise<Authority> {
  const { initCa } = await import('../../rpc/ca.ts');
  const cert = join(dir, 'ca.pem');
  // The key comes first: alone it is of a call that broke off. Both may be somebody's only ones.
  if ((await readIfThere(cert)) === undefined) await initCa({ dir, force: true });
  const key = randomBytes(32).toString('base64');
  const settings = `ADDRESS=${first}\nENCRYPT=${key}\nCONSUL=closed\nCERTIFICATES=${certificates}\n`;
  await writeNew(join(dir, 'node.env'), settings, { mode: 0o600, overwrite: false });
  return authorityOf(dir, await readFile(cert, 'utf8'), settings);
}

function authorityOf(dir: string, ca: string, settings: string): Authority {
  const setting = (key: string) => new RegExp(`^${key}=(.*)$`, 'm').exec(settings)?.[1] ?? '';
  return {
    dir,
    // A bundle adds lines that are empty.
    digest: createHash('sha256').update(ca.replaceAll('\n', '')).digest('hex'),
    first: setting('ADDRESS'),
    operator: () => operatorOf(dir),
    keep: async (changed) => {
      const others = settings.split('\n').filter((line) => !((line.split('=')[0] ?? '') in changed));
      const lines = Object.entries(changed).map(([key, value]) => `${key}=${value}`);
      const text = [...lines, ...others].join('\n');
      await writeNew(join(dir, 'node.env'), text, { mode: 0o600, overwrite: true });
    },
    bundle: async ({ reached, ...node }, others) => {
      const work = await mkdtemp(join(tmpdir(), 'covey-join-'));
      try {
        const like = join(work, 'node.env');
        const [address = node.address, ...more] = others;
        const same = ['ENCRYPT', 'CONSUL', 'CERTIFICATES'].map((key) => `${key}=${setting(key)}`);
        const text = [`ADDRESS=${address}`, `JOIN=${more.join(',')}`, ...same, ''].join('\n');
        await writeNew(like, text, { mode: 0o600, overwrite: false });
        const out = join(work, 'join');
        await makeBundle({ ...node, san: [reached], like, dir, out, force: false });
        return await readFile(out, 'utf8');
      } finally {
        await rm(work, { recursive: true });
      }
    },
  };
}

async function operatorOf(dir: string): Promise<TlsMaterial> {
  const file = (name: string) => join(dir, name);
  const paths = { ca: file('ca.pem'), cert: file('operator.pem'), key: file('operator.key') };
  const present = await loadTls(paths, { expect: { role: 'operator' } }).catch((thrown: unknown) => {
    // There is none yet, or it has ended.
    if (thrown instanceof CoveyError && /^(not-found|invalid)$/.test(thrown.code)) return undefined;
    throw thrown;
  });
  if (present) return present;
  const { issue } = await import('../../rpc/ca.ts');
  const user = userInfo().username;
  const name = /^[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/.test(user) ? user : 'operator';
  await issue({ name, role: 'operator', dir, out: dir, force: true });
  return loadTls(paths);
}
