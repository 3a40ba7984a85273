import { expect, it } from 'vitest';
import {
  declaredImagesOf,
  pinModel,
  pinnedImagesOf,
  unpinModel,
} from '../../../../src/docker/compose/pinned.ts';

const logLimits = { maxSize: '10m', maxFile: 3 };
const logging = { driver: 'json-file', options: { 'max-size': '10m', 'max-file': '3' } };

const labels = (image: string) => ({ 'covey.image': image });

it('replaces pulled and built images with pinned tags, and records the declared values', () => {
  const model = {
    name: 'shop',
    'x-covey': { takeover: true },
    services: {
      built: { build: { context: '.' }, environment: { A: 'b' } },
      named: { build: { context: '.' }, image: 'house/web:1', labels: { a: 'b' } },
      pulled: { image: 'redis:7', pull_policy: 'always', logging: { driver: 'none' } },
      tool: { image: 'busybox', profiles: ['tools'] },
    },
  };
  const images = { built: 'kept:1', named: 'kept:2', pulled: 'kept:3' };
  const pinned = pinModel(model, { images, logLimits }) as { services: object };
  expect(pinned.services).toEqual({
    built: {
      image: 'kept:1',
      pull_policy: 'never',
      environment: { A: 'b' },
      logging,
      labels: labels('shop-built'),
    },
    named: { image: 'kept:2', pull_policy: 'never', logging, labels: { a: 'b', ...labels('house/web:1') } },
    pulled: { image: 'kept:3', pull_policy: 'never', logging: { driver: 'none' }, labels: labels('redis:7') },
    tool: { image: 'busybox', profiles: ['tools'], logging },
  });
  const both = { isNamed: true, isBuilt: true };
  expect(declaredImagesOf(pinned, 'shop')).toEqual({
    built: { name: 'shop-built', isNamed: false, isBuilt: true, pinned: 'kept:1' },
    named: { name: 'house/web:1', ...both, pinned: 'kept:2' },
    pulled: { name: 'redis:7', ...both, isBuilt: false, pinned: 'kept:3', pullPolicy: 'always' },
    tool: { name: 'busybox', ...both, isBuilt: false, pinned: undefined },
  });
  expect(unpinModel(pinned)).toEqual({
    ...model,
    services: {
      ...model.services,
      built: { build: {}, environment: { A: 'b' } },
      named: { ...model.services.named, build: {} },
    },
  });
});

it('pins an image without log limits, and unpins a model that has only log limits', () => {
  const model = { services: { web: { image: 'x' } } };
  expect(pinModel(model, { images: { web: 'kept:1' }, logLimits: undefined })).toMatchObject({
    services: { web: { image: 'kept:1', pull_policy: 'never' } },
  });
  expect(unpinModel(pinModel(model, { images: {}, logLimits }))).toEqual(model);
});

it('recognizes a pinned model whose empty logging list compose prints as null', () => {
  const model = { services: { web: { image: 'x', logging } } };
  const pinned = pinModel(model, { images: { web: 'kept:1' }, logLimits }) as {
    'x-covey-source': object;
  };
  const reloaded = { ...pinned, 'x-covey-source': { ...pinned['x-covey-source'], logging: null } };
  expect(unpinModel(reloaded)).toEqual(model);
  expect(declaredImagesOf(reloaded, 'shop').web?.pinned).toBe('kept:1');
});

it.each([{ services: { web: { image: 'x', logging } } }, {}, null, { services: 1 }])(
  'returns a model that is not pinned unchanged: %j',
  (model) => {
    expect(unpinModel(model)).toBe(model);
  },
);

it.each<[string, Record<string, string>, string[] | undefined]>([
  ['all services without a profile', { web: 'kept:1', db: 'kept:2' }, ['kept:1', 'kept:2']],
  [
    'a service with a profile too',
    { web: 'kept:1', db: 'kept:2', tool: 'kept:3' },
    ['kept:1', 'kept:2', 'kept:3'],
  ],
  ['only some services, as on a node that runs no others', { web: 'kept:1' }, undefined],
])('lists the images of a release only if it is fully pinned: %s', (_label, images, expected) => {
  const services = {
    web: { build: '.' },
    db: { image: 'db:7' },
    tool: { image: 'x', profiles: ['tools'] },
  };
  expect(pinnedImagesOf(pinModel({ services }, { images, logLimits }))).toEqual(expected);
  expect(pinnedImagesOf({ services })).toBeUndefined();
});

it('gives service members their node name and host entries for the other members', () => {
  const environment = { A: 'b' };
  const model = {
    services: {
      db: { image: 'x', environment, extra_hosts: ['mail=10.0.0.9'] },
      bare: { image: 'x' },
      web: { image: 'x', environment },
    },
  };
  const addresses = { n1: '10.0.0.1', n2: 'fd00::2' };
  const members = { services: ['db', 'bare'], node: 'n1', nodes: ['n2', 'n1', 'n3'], addresses };
  const pinned = pinModel(model, { images: {}, logLimits: undefined, members });
  const hosts = ['n1.covey.internal:10.0.0.1', 'n2.covey.internal:fd00::2'];
  expect(pinned).toMatchObject({
    services: {
      db: { environment: { A: 'b', COVEY_NODE: 'n1' }, extra_hosts: ['mail=10.0.0.9', ...hosts] },
      bare: { environment: { COVEY_NODE: 'n1', COVEY_NODES: 'n1,n2,n3' }, extra_hosts: hosts },
      web: { image: 'x', environment },
    },
  });
  expect(unpinModel(pinned)).toEqual(model);
  // Compose prints `extra_hosts` with "=" instead of ":".
  const text = JSON.stringify(pinned).replaceAll(/(internal):/g, '$1=');
  expect(unpinModel(JSON.parse(text))).toEqual(model);
});
