import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, expect, it } from 'vitest';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';
import { connectRawClient } from './raw-client.ts';

let held: HoldNodes;
afterEach(() => held.dispose());

it('extends the hold timeout for an app that takes long to stop', async () => {
  held = await startHoldNodes({ seconds: 1 });
  await held.serving();
  const visit = async () => {
    const client = await connectRawClient(held.nodes.n1.address, 'https');
    return client.send(`GET / HTTP/1.1\r\nHost: ${HOST}\r\nConnection: close\r\n\r\n`);
  };
  const where = { node: 'n1', from: 'n1' } as const;
  await held.hold(where, 'held', ['n1']);
  await held.apps.n1.stop();
  expect(await visit()).toMatchObject({ status: 503 });
  await held.apps.n1.start('second');
  await held.hold(where, 'returned', ['n1']);

  await held.hold({ ...where, longer: 60 }, 'held', ['n1']);
  await held.apps.n1.stop();
  const waiting = visit();
  // The delay is intended: it exceeds the configured hold timeout.
  await pause(3_000);
  await held.apps.n1.start('third');
  await held.hold({ ...where, longer: 60 }, 'returned', names);
  expect(JSON.parse((await waiting).body)).toMatchObject({ by: 'third' });
}, 120_000);
