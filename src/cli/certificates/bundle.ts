import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readIfThere, writeNew } from '../../lib/files.ts';

export interface BundleOptions {
  name: string;
  address: string;
  /** Other addresses at which its certificate is good. */
  san?: string[];
  /** `/etc/covey/node.env` of a node of the cluster. */
  like: string;
  dir: string;
  /** Default: NAME.join. */
  out?: string;
  force?: boolean;
}

const address = z.ipv4();
const nodeEnv = z.object({
  ADDRESS: address,
  JOIN: z
    .string()
    .default('')
    .transform((text) => text.split(',').filter(Boolean))
    .pipe(z.array(address)),
  EXPECT: z.coerce.number().int().default(1),
  ENCRYPT: z.base64().default(''),
  /** Of a node of an earlier version, which lets in whoever comes. */
  CONSUL: z
    .enum(['open', 'closed'], 'must be "open" or "closed", so let `covey cluster secure` finish first')
    .default('open'),
  CERTIFICATES: z.enum(['', 'acme', 'internal']).default(''),
});

/** Which files of `covey ca issue` a node has in `/etc/covey/tls`. */
const FILES = ['ca.pem', 'node.pem', 'node.key'];

/**
 * One file, of mode 0600, with all that a new node joins with: whom, the key of Consul's gossip,
 * and a certificate that is made for it. `node/install.sh --bundle` reads it.
 * @throws CoveyError `invalid`, `not-found`, `conflict`, and those of `issue`
 */
export async function makeBundle(options: BundleOptions): Promise<string> {
  const { name, dir, out = `${name}.join`, san = [], force = false } = options;
  if (!address.safeParse(options.address).success)
    throw new CoveyError('invalid', `"${options.address}" is not a valid IPv4 address.`, {
      hint: 'Set `--address` to the IPv4 address at which the other nodes reach the new node.',
    });
  const settings = settingsOf(options, await readSettings(options.like));
  const { issue } = await import('../../rpc/ca.ts');
  const folder = await mkdtemp(join(tmpdir(), 'covey-bundle-'));
  try {
    await issue({ name, dir, out: folder, san: [options.address, ...san], role: 'peer' });
    const texts = FILES.map(async (file) => `== ${file}\n${await readIfThere(join(folder, file))}`);
    const text = [
      `# Join bundle for ${name}. It contains the node's private key, so keep it secret.`,
      ...settings,
    ];
    await writeNew(out, [...text, ...(await Promise.all(texts))].join('\n'), {
      mode: 0o600,
      overwrite: force,
    });
  } finally {
    await rm(folder, { recursive: true });
  }
  return out;
}

type NodeEnv = z.output<typeof nodeEnv>;

function settingsOf({ name, address: own }: BundleOptions, like: NodeEnv): string[] {
  const others = [like.ADDRESS, ...like.JOIN].filter((each) => each !== own);
  return [
    `NAME=${name}`,
    `ADDRESS=${own}`,
    `JOIN=${[...new Set(others)].join(',')}`,
    // Who joins must not elect itself.
    `EXPECT=${Math.max(2, like.EXPECT)}`,
    `ENCRYPT=${like.ENCRYPT}`,
    `CONSUL=${like.CONSUL}`,
    `CERTIFICATES=${like.CERTIFICATES}`,
  ];
}

async function readSettings(file: string): Promise<NodeEnv> {
  const text = await readIfThere(file);
  if (text === undefined)
    throw new CoveyError('not-found', `The file ${file} does not exist.`, {
      hint: 'Copy /etc/covey/node.env from any node of the cluster, and pass the copy with `--like`.',
    });
  const pairs = text.split('\n').flatMap((line) => {
    const [, key = '', value = ''] = /^([A-Z_]+)=(.*)$/.exec(line) ?? [];
    // An option that was never given stands there empty.
    return value === '' ? [] : [[key, value]];
  });
  const parsed = nodeEnv.safeParse(Object.fromEntries(pairs));
  if (parsed.success) return parsed.data;
  const wrong = parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ');
  // The value itself may be the key.
  throw new CoveyError('invalid', `${file} is not a valid node.env file: ${wrong}.`, {
    hint: 'Copy /etc/covey/node.env from any node of the cluster, and pass the copy with `--like`.',
  });
}
