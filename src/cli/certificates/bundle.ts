import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readIfExists, withTemporaryDirectory, writeNewFile } from '../../lib/files.ts';

export interface JoinBundleOptions {
  name: string;
  address: string;
  /** Additional addresses for which the node's certificate is valid. */
  san?: string[];
  /** The path of a copy of `/etc/covey/node.env` from any node of the cluster. */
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
  /**
   * Defaults to `open`, because nodes of earlier versions have no such setting and accept anyone.
   */
  CONSUL: z
    .enum(['open', 'closed'], 'must be "open" or "closed", so let `covey cluster secure` finish first')
    .default('open'),
  CERTIFICATES: z.enum(['', 'acme', 'internal']).default(''),
  /** The subnet of `cluster_default`. Without it, Docker chooses one on each node. */
  SUBNET: z.cidrv4().optional(),
});

/** The files from `covey cluster ca issue` that a node stores in `/etc/covey/tls`. */
const TLS_FILES = ['ca.pem', 'node.pem', 'node.key'];

/**
 * Writes one file, with mode 0600, that contains everything a new node needs to join: the addresses
 * of other nodes, Consul's gossip key and a new certificate. `node/install.sh --bundle` reads it.
 * Returns its path.
 * @throws CoveyError `invalid`, `not-found`, `conflict`, and the errors of `issue`
 */
export async function writeJoinBundle(options: JoinBundleOptions): Promise<string> {
  const { name, dir, out = `${name}.join`, san = [], force = false } = options;
  if (!address.safeParse(options.address).success)
    throw new CoveyError('invalid', `"${options.address}" is not a valid IPv4 address.`, {
      hint: 'Set `--address` to the IPv4 address at which the other nodes reach the new node.',
    });
  const settings = settingsOf(options, await readSettings(options.like));
  const { issueCertificate } = await import('../../rpc/ca.ts');
  await withTemporaryDirectory(join(tmpdir(), 'covey-bundle-'), async (tempDir) => {
    await issueCertificate({ name, dir, out: tempDir, san: [options.address, ...san], role: 'peer' });
    const texts = TLS_FILES.map(async (file) => `== ${file}\n${await readIfExists(join(tempDir, file))}`);
    const text = [
      `# Join bundle for ${name}. It contains the node's private key, so keep it secret.`,
      ...settings,
    ];
    await writeNewFile(out, [...text, ...(await Promise.all(texts))].join('\n'), {
      mode: 0o600,
      overwrite: force,
    });
  });
  return out;
}

type NodeEnv = z.output<typeof nodeEnv>;

function settingsOf({ name, address: ownAddress }: JoinBundleOptions, template: NodeEnv): string[] {
  const others = [template.ADDRESS, ...template.JOIN].filter((each) => each !== ownAddress);
  return [
    `NAME=${name}`,
    `ADDRESS=${ownAddress}`,
    `JOIN=${[...new Set(others)].join(',')}`,
    // With EXPECT=1, the new node would elect itself leader instead of joining.
    `EXPECT=${Math.max(2, template.EXPECT)}`,
    `ENCRYPT=${template.ENCRYPT}`,
    `CONSUL=${template.CONSUL}`,
    `CERTIFICATES=${template.CERTIFICATES}`,
    ...(template.SUBNET ? [`SUBNET=${template.SUBNET}`] : []),
  ];
}

async function readSettings(file: string): Promise<NodeEnv> {
  const text = await readIfExists(file);
  if (text === undefined)
    throw new CoveyError('not-found', `The file ${file} does not exist.`, {
      hint: 'Copy /etc/covey/node.env from any node of the cluster, and pass the copy with `--like`.',
    });
  const pairs = text.split('\n').flatMap((line) => {
    const [, key = '', value = ''] = /^([A-Z_]+)=(.*)$/.exec(line) ?? [];
    // An option that was never set appears with an empty value.
    return value === '' ? [] : [[key, value]];
  });
  const parsed = nodeEnv.safeParse(Object.fromEntries(pairs));
  if (parsed.success) return parsed.data;
  const issues = parsed.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ');
  // The message omits the values, because one of them is the gossip key.
  throw new CoveyError('invalid', `${file} is not a valid node.env file: ${issues}.`, {
    hint: 'Copy /etc/covey/node.env from any node of the cluster, and pass the copy with `--like`.',
  });
}
