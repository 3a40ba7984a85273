import { expect, it } from 'vitest';
import { type PinOptions, pinModel, unpinModel } from '../../../src/docker/compose/pinned.ts';
import { withContainerLinks } from '../../../src/docker/scoped-names.ts';

const model = {
  name: 'shop12345',
  services: {
    web: {
      networks: { default: null, cluster: { aliases: ['Front'], priority: 1 }, third: {} },
      links: ['db:data'],
      external_links: ['somebody:api'],
    },
    api: { container_name: 'shop-api', networks: { cluster: null } },
    host: { network_mode: 'host' },
  },
};
const pinOptions: PinOptions = { images: {}, logLimits: undefined };

it("adds scoped aliases to each service, and links the app's service names to them", () => {
  const pinned = pinModel(model, pinOptions) as typeof model;
  expect(pinned.services).toEqual({
    web: {
      networks: {
        default: { aliases: ['web.shop12345'] },
        cluster: { aliases: ['Front', 'web.shop12345', 'front.shop12345'], priority: 1 },
        third: { aliases: ['web.shop12345'] },
      },
      links: ['db:data'],
      // The app's own link for `api` takes precedence.
      external_links: [
        'somebody:api',
        'front.shop12345:Front',
        'front.shop12345:front',
        'shop-api.shop12345:shop-api',
        'web.shop12345:web',
      ],
    },
    api: {
      container_name: 'shop-api',
      networks: { cluster: { aliases: ['api.shop12345', 'shop-api.shop12345'] } },
      external_links: [
        'front.shop12345:Front',
        'api.shop12345:api',
        'front.shop12345:front',
        'shop-api.shop12345:shop-api',
        'web.shop12345:web',
      ],
    },
    host: { network_mode: 'host' },
  });
  expect(unpinModel(pinned)).toEqual(model);
});

it('does not link the names of services that the release does not start', () => {
  const networks = { cluster: null };
  const services = {
    web: { networks },
    db: { networks, profiles: ['development'] },
    mail: { networks, profiles: ['live'] },
    cache: { networks, scale: 0 },
    search: { networks, deploy: { replicas: 0 } },
  };
  // Only the services that are started have a pinned image.
  const images = { web: 'kept:1', mail: 'kept:2', cache: 'kept:3', search: 'kept:4' };
  const pinned = pinModel({ name: 'shop12345', services }, { ...pinOptions, images }) as typeof model;
  const links = ['mail.shop12345:mail', 'web.shop12345:web'];
  expect(pinned.services.web.external_links).toEqual(links);
  // The inactive service gets the links too, because a script may run it.
  expect(pinned.services).toMatchObject({
    db: { external_links: links, networks: { cluster: { aliases: ['db.shop12345'] } } },
  });
});

it('adds each alias only once, even if the names differ in case, as compose requires', () => {
  const api = { container_name: 'API', networks: { cluster: { aliases: ['Api', 'api'] } } };
  const pinned = pinModel({ name: 'shop12345', services: { api } }, pinOptions);
  expect(pinned).toMatchObject({
    services: {
      api: {
        networks: { cluster: { aliases: ['Api', 'api', 'api.shop12345'] } },
        external_links: ['api.shop12345:API', 'api.shop12345:Api', 'api.shop12345:api'],
      },
    },
  });
});

it('keeps the scoped links of a running container and the links that the app declares', () => {
  const links = ['shop-db-1:data', 'somebody:api', 'web.shop12345:web'];
  const pinned = withContainerLinks(pinModel(model, pinOptions), [
    { service: 'web', links },
  ]) as unknown as typeof model;
  expect(pinned.services.web.external_links).toEqual(['somebody:api', 'web.shop12345:web']);
  expect(pinned.services.api).toEqual((pinModel(model, pinOptions) as typeof model).services.api);
});
