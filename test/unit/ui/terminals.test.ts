import { expect, test } from 'vitest';
import type { ExecInput } from '../../../src/generated/covey/v1/ExecInput.ts';
import type { ExecOutput__Output as ExecOutput } from '../../../src/generated/covey/v1/ExecOutput.ts';
import { createTerminals } from '../../../src/ui/terminals.ts';

const target = { app: 'shop', container: 'shop-web-1', node: 'node1', size: { rows: 24, columns: 80 } };

/** A fake shell that echoes its input until it receives "exit". */
function echo() {
  const received: ExecInput[] = [];
  const terminals = createTerminals(async function* (inputs, signal) {
    for await (const input of inputs(signal)) {
      received.push(input);
      const typed = String(input.stdin ?? '');
      if (typed === 'exit') return void (yield { exitCode: 3 } as ExecOutput);
      if (typed !== '') yield { stdout: Buffer.from(typed) } as ExecOutput;
    }
  });
  return { heard: received, terminals };
}

const { signal } = new AbortController();
const next = async (messages: AsyncGenerator<object>) => (await messages.next()).value;

test('input reaches the shell in order, and its output is returned unchanged', async () => {
  const { heard: received, terminals } = echo();
  const messages = terminals.open(target, signal);
  const { id } = (await next(messages)) as { id: string };
  await terminals.type({ id, typed: '\u001b[31mü' }, signal);
  expect(await next(messages)).toEqual({ bytes: Buffer.from('\u001b[31mü').toString('base64') });
  await terminals.type({ id, size: { rows: 50, columns: 132 } }, signal);
  await terminals.type({ id, typed: 'exit' }, signal);
  expect(await next(messages)).toEqual({ exitCode: 3 });
  expect((await messages.next()).done).toBe(true);
  expect(received).toMatchObject([
    { start: { ...target, tty: true, argv: ['sh', '-c', expect.any(String)] } },
    { stdin: Buffer.from('\u001b[31mü') },
    { resize: { rows: 50, columns: 132 } },
    { stdin: Buffer.from('exit') },
  ]);
  await expect(terminals.type({ id, typed: 'x' }, signal)).rejects.toThrow('This terminal is closed.');
});

test('a terminal closes when its browser disconnects', async () => {
  const { terminals } = echo();
  const messages = terminals.open(target, signal);
  const { id } = (await next(messages)) as { id: string };
  await messages.return();
  await expect(terminals.type({ id, typed: 'x' }, signal)).rejects.toThrow('This terminal is closed.');
  await expect(terminals.open({ app: 'shop' }, signal).next()).rejects.toThrow('container');
});
