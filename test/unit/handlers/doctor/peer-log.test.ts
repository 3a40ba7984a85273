import { expect, it } from 'vitest';
import type { Engine } from '../../../../src/docker/engine.ts';
import type { LogLine } from '../../../../src/docker/log-lines.ts';
import { peerLogHandler } from '../../../../src/handlers/doctor/peer-log.ts';
import { unlessAborted } from '../../../../src/lib/unless-aborted.ts';
import { fakePeers } from '../../../support/peers.ts';

const call = { signal: new AbortController().signal, caller: { name: 'ops', role: 'admin' as const } };

const entry = (text: string, partial = false, stream: LogLine['stream'] = 'stdout'): LogLine => ({
  stream,
  time: '',
  line: Buffer.from(text),
  partial,
});

function read(node: string, logLines: Engine['logLines']) {
  const peer = fakePeers({ PeerLog: async (name) => ({ lines: [`log of ${name}`] }) });
  return peerLogHandler({ node: 'n1', peer, docker: { logLines }, timeouts: { examine: 20 } })(
    { node },
    call,
  );
}

const logOf = (entries: LogLine[]) =>
  async function* () {
    yield* entries;
  };

it("joins the fragments of this node's lines, and forwards a request for another node", async () => {
  const log = logOf([
    entry('one ', true),
    entry('crash', false, 'stderr'),
    entry('line'),
    entry('cut', true),
  ]);
  expect(await read('', log)).toEqual({ lines: ['crash', 'one line', 'cut'] });
  expect(await read('n1', log)).toEqual({ lines: ['crash', 'one line', 'cut'] });
  expect(await read('n2', log)).toMatchObject({ lines: ['log of n2'] });
});

it('cuts lines after 64 KiB, and returns the newest that fit into 1 MiB', async () => {
  const long = Array.from({ length: 20 }, () => [entry('a'.repeat(50_000), true), entry('b'.repeat(50_000))]);
  const { lines = [] } = await read('', logOf([...long.flat(), entry('newest')]));
  expect(lines.map((line) => line.length)).toEqual([...Array(15).fill(65_536), 'newest'.length]);
});

it('fails if Docker hangs', async () => {
  const hanging: Engine['logLines'] = async function* (_, { signal }) {
    yield await unlessAborted(new Promise<never>(() => undefined), signal);
  };
  await expect(read('', hanging)).rejects.toMatchObject({ code: 'timeout' });
});
