import { expect, test } from 'vitest';
import { guardClusterHandlers } from '../../../../src/handlers/access/guard.ts';
import type { CallContext, RpcHandlers } from '../../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { ACCESS_RULES } from '../../../support/access-rules.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { mutableMemory } from '../../../support/mutable-memory.ts';
import { limits, ownApp, records } from '../../../support/tenants.ts';

const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'agency', role: 'tenant', tenant: { name: 'agency', limits } },
};

/** Guards the handlers in a cluster where another tenant has the app `admin`. */
function guard(handlers: Partial<RpcHandlers['Cluster']>) {
  const admin = { ...records[ownApp], repo_url: 'covey://apps/admin', branch: 'covey-up', owner: 'rival' };
  return guardClusterHandlers(handlers as RpcHandlers['Cluster'], {
    kv: fakeKv(),
    memory: mutableMemory({ nodes: [{ name: 'n1' }], records: { admin: JSON.stringify(admin) } }),
    rules: ACCESS_RULES,
    methods: clusterMethods,
  });
}

const entry = { name: 'admin_panel', description: 'Has an admin page.' };

test("a tenant receives a template unchanged, even if it contains the name of another tenant's app", async () => {
  const template = {
    entry,
    files: [{ path: 'admin_users.sql' }],
    generated: [{ name: 'admin_password' }],
    inputs: [{ name: 'admin_email' }],
    fixedPasswords: [{ variable: 'admin_key' }],
    login: [{ name: 'admin_password' }],
    unstoredFiles: ['web:/admin_users'],
    change: { patch: '+ user: admin' },
  };
  const { Template } = guard({ Template: async () => template });
  expect(await Template({ name: 'reader', app: '', refresh: false }, call)).toEqual(template);
});

test("a tenant receives a catalog's entries unchanged, but its error is redacted", async () => {
  const { Catalog } = guard({
    Catalog: async () => ({ entries: [entry], catalogs: [{ error: 'The volume admin_data is full.' }] }),
  });
  expect(await Catalog({ refresh: false }, call)).toEqual({
    entries: [entry],
    catalogs: [{ error: 'The volume another app is full.' }],
  });
});

test('a tenant receives a logo unchanged', async () => {
  const logo = { name: 'lab/reader', url: 'data:image/png;base64,AA+admin+A=' };
  const { TemplateLogos } = guard({
    async *TemplateLogos() {
      yield logo;
    },
  });
  expect(await Array.fromAsync(TemplateLogos({ names: [logo.name] }, call))).toEqual([logo]);
});
