import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';

const DAMAGED = '\0';
const NOTICE = expect.stringContaining('Docker cannot read a part of this log');
const STDOUT = 1;
const SYSTEM_ERROR = 3;

function frame(stream: number, text: string): Buffer {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(text.length, 4);
  return Buffer.concat([header, Buffer.from(text)]);
}

/**
 * Follows a log in a fake Docker. Each stored line has its index as its time in seconds. The
 * container prints `new` for a follower, and then stops.
 */
async function follow(atDamage: 'fails' | 'skips', stored: string[], since?: number): Promise<string[]> {
  const server = createServer((request, response) => {
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://docker');
    if (!pathname.endsWith('/logs')) return response.end(JSON.stringify({ Config: { Tty: false } }));
    const send = (text: string, seconds: number) => {
      const time = new Date(seconds * 1000).toISOString().replace('Z', '000000Z');
      if (seconds >= Number(query.get('since'))) response.write(frame(STDOUT, `${time} ${text}\n`));
    };
    for (const [index, text] of [...stored.entries()].slice(
      Math.max(0, stored.length - Number(query.get('tail'))),
    )) {
      if (text !== DAMAGED) send(text, index);
      else if (atDamage === 'skips') break;
      else return response.end(frame(SYSTEM_ERROR, 'Error grabbing logs: invalid character\n'));
    }
    if (query.get('follow') === 'true') send('new', 100);
    return response.end();
  });
  const directory = await mkdtemp(join(tmpdir(), 'covey-log-'));
  const socket = join(directory, 'docker.sock');
  await once(server.listen(socket), 'listening');
  onTestFinished(async () => {
    server.close();
    await rm(directory, { recursive: true });
  });
  const { signal } = new AbortController();
  const options = { signal, tail: 100, follow: true, since: since && since * 1_000_000 };
  const lines = await Array.fromAsync(createDockerEngine({ socket }).logLines('app', options));
  for (const { time } of lines) expect(time).not.toBe('');
  return lines.map(({ line }) => `${line}`);
}

// Older versions of Docker end the stream with an error. Newer ones skip the rest of the file.
describe.each(['fails', 'skips'] as const)('following a log in a Docker that %s at damage', (atDamage) => {
  it('yields each line of an intact log once, without a notice', async () => {
    expect(await follow(atDamage, ['one', 'two'])).toEqual(['one', 'two', 'new']);
    expect(await follow(atDamage, ['one', 'two'], 50)).toEqual(['new']);
    expect(await follow(atDamage, [])).toEqual(['new']);
  });

  it('yields the stored lines after the damage, and then the new ones', async () => {
    const lines = await follow(atDamage, ['one', DAMAGED, 'two', 'three']);
    expect(lines).toEqual(['one', NOTICE, 'two', 'three', 'new']);
  });

  it('yields the new lines if the last stored line is damaged', async () => {
    expect(await follow(atDamage, ['one', DAMAGED])).toEqual(['one', NOTICE, 'new']);
  });

  it('yields the new lines if all stored lines precede `since`', async () => {
    expect(await follow(atDamage, ['one', DAMAGED, 'two'], 50)).toEqual([NOTICE, 'new']);
    expect(await follow(atDamage, ['one', DAMAGED], 50)).toEqual([NOTICE, 'new']);
  });
});
