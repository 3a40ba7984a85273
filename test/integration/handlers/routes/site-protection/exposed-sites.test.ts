import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { describeRelease } from '../../../../../src/app/definition/describe.ts';
import { deployDirectory } from '../../../../../src/app/record.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { viewOf } from '../../../../../src/cluster/view.ts';
import { createCompose } from '../../../../../src/docker/compose/compose.ts';
import { writeReleaseSettings } from '../../../../../src/docker/compose/release-settings.ts';
import { createExposedSitesCheck } from '../../../../../src/handlers/routes/site-protection/exposed-sites.ts';
import { dockerTools } from '../../../../support/docker-tools.ts';

const COMPOSE_FILE = `services:
  web:
    image: example/web
    labels:
      traefik.http.routers.web.rule: Host(\`shop.example.com\`)
      traefik.http.routers.web.middlewares: sso@file
      traefik.http.services.web.loadbalancer.server.port: "81"
`;

it.each([undefined, 'agency'])(
  'reports a pinned release of the owner %s on its master, until the site is protected',
  async (owner) => {
    const deployRoot = await mkdtemp(join(tmpdir(), 'covey-exposed-'));
    onTestFinished(() => rm(deployRoot, { recursive: true }));
    const deploy = { deploy_id: 'one', deploy_date: '' };
    const dir = deployDirectory(deployRoot, 'shop', deploy);
    await mkdir(join(dir, '.git'), { recursive: true });
    await writeFile(join(dir, 'compose.yaml'), COMPOSE_FILE);
    const settings = appSettingsSchema.parse({
      domains: [{ host: 'shop.example.com' }],
      own_proxy_network: true,
    });
    await writeReleaseSettings(dir, { app: 'shop', settings, owner });
    const compose = createCompose({ dockerConfig: (await dockerTools()).dockerConfig, driver: 'ours' });
    await compose.pin(dir, 'shop', {
      images: {},
      logLimits: undefined,
      ...(owner && { tenant: { name: owner } }),
    });
    const config = await compose.config(dir, 'shop');
    const { caddyfile, domains, routes } = describeRelease({
      config,
      project: 'shop',
      commit: 'c',
      driver: 'ours',
      hasUpdateScript: false,
    });
    const site = { host: 'shop.example.com', path: '', service: 'web', port: 81, restricted: [] };
    expect(routes).toEqual({ sites: [site], ports: [], networks: [] });

    let record: object = {
      ...deploy,
      repo_url: 'r',
      branch: 'b',
      master: 'n1',
      settings,
      owner,
      caddyfile,
      domains,
    };
    const view = () =>
      viewOf({
        apps: [{ key: 'app/shop', value: JSON.stringify(record), modifyIndex: 1 }],
        maintenance: [],
        members: [],
      });
    const checkOn = (node: string) =>
      createExposedSitesCheck({ node, deployRoot, compose, view, logger: pino({ level: 'silent' }) });
    const check = checkOn('n1');
    const signal = AbortSignal.timeout(60_000);
    await expect
      .poll(async () => (await check.run(signal)).apps, { timeout: 30_000 })
      .toMatchObject([{ app: 'shop', reason: 'site-exposed', found: expect.stringContaining('sso@file') }]);
    expect(await checkOn('n2').run(signal)).toMatchObject({ state: 'ok' });
    record = { ...record, protection: [{ site: '*', id: '1' }] };
    expect(await check.run(signal)).toMatchObject({ state: 'ok' });
  },
  300_000,
);
