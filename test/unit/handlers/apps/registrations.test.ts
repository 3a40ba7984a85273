import { expect, it, vi } from 'vitest';
import { viewOf } from '../../../../src/cluster/view.ts';
import type { ServiceRegistry } from '../../../../src/consul/registration.ts';
import { reconcileRegistrations } from '../../../../src/handlers/apps/registrations.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { recordOnFirstNode } from '../../../support/records.ts';

it("registers the other apps' checks if Consul rejects those of one app", async () => {
  const names = ['a', 'b'];
  const apps = names.map((name) => {
    const value = JSON.stringify({ ...recordOnFirstNode(name), master: 'node1' });
    return { key: `app/${name}`, value, modifyIndex: 1 };
  });
  const view = viewOf({ apps, maintenance: [], members: [] });
  const registered: string[] = [];
  const registration: ServiceRegistry = {
    registered: async () =>
      names.map((name) => ({ id: name, name, app: name, isCurrent: registered.includes(name) })),
    register: async (_, app) => {
      if (app === 'a') throw new CoveyError('invalid', 'no such check');
      registered.push(app);
    },
    deregister: async () => undefined,
  };
  const stop = new AbortController();
  const running = reconcileRegistrations(
    {
      node: 'node1',
      registration,
      internalCertificates: false,
      every: 10,
      locks: { holder: async () => undefined },
      view: () => view,
      logger: createLogger({ level: 'silent', name: 'test' }),
    },
    stop.signal,
  );
  const outcome = running.catch((thrown: unknown) => thrown);
  await vi.waitFor(() => expect(registered).toEqual(['b']));
  stop.abort();
  expect(await outcome).toBeUndefined();
});
