import { expect, test } from 'vitest';
import type { ExecInput } from '../../../src/generated/covey/v1/ExecInput.ts';
import type { ExecOutput__Output as ExecOutput } from '../../../src/generated/covey/v1/ExecOutput.ts';
import { createTerminals } from '../../../src/ui/terminals.ts';

const place = { app: 'shop', container: 'shop-web-1', node: 'node1', size: { rows: 24, columns: 80 } };

/** A shell that says back what is typed, until "exit". */
function echo() {
  const heard: ExecInput[] = [];
  const terminals = createTerminals(async function* (inputs, signal) {
    for await (const input of inputs(signal)) {
      heard.push(input);
      const typed = String(input.stdin ?? '');
      if (typed === 'exit') return void (yield { exitCode: 3 } as ExecOutput);
      if (typed !== '') yield { stdout: Buffer.from(typed) } as ExecOutput;
    }
  });
  return { heard, terminals };
}

const { signal } = new AbortController();
const next = async (told: AsyncGenerator<object>) => (await told.next()).value;

test('what is typed reaches the shell in its order, and what it says comes back as it is', async () => {
  const { heard, terminals } = echo();
  const told = terminals.open(place, signal);
  const { id } = (await next(told)) as { id: string };
  await terminals.type({ id, typed: '\u001b[31mü' }, signal);
  expect(await next(told)).toEqual({ bytes: Buffer.from('\u001b[31mü').toString('base64') });
  await terminals.type({ id, size: { rows: 50, columns: 132 } }, signal);
  await terminals.type({ id, typed: 'exit' }, signal);
  expect(await next(told)).toEqual({ exitCode: 3 });
  expect((await told.next()).done).toBe(true);
  expect(heard).toMatchObject([
    { start: { ...place, tty: true, argv: ['sh', '-c', expect.any(String)] } },
    { stdin: Buffer.from('\u001b[31mü') },
    { resize: { rows: 50, columns: 132 } },
    { stdin: Buffer.from('exit') },
  ]);
  await expect(terminals.type({ id, typed: 'x' }, signal)).rejects.toThrow('This terminal is closed.');
});

test('a page that goes ends its shell', async () => {
  const { terminals } = echo();
  const told = terminals.open(place, signal);
  const { id } = (await next(told)) as { id: string };
  await told.return();
  await expect(terminals.type({ id, typed: 'x' }, signal)).rejects.toThrow('This terminal is closed.');
  await expect(terminals.open({ app: 'shop' }, signal).next()).rejects.toThrow('container');
});
