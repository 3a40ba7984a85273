import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { initCa } from '../../src/rpc/ca.ts';

/** Creates a CA and returns its certificate as PEM. */
export async function createCaCertificate(): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'covey-authority-'));
  try {
    const { cert } = await initCa({ dir });
    return await readFile(cert, 'utf8');
  } finally {
    await rm(dir, { recursive: true });
  }
}
