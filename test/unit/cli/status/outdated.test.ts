import { expect, it } from 'vitest';
import { outdatedText } from '../../../../src/cli/status/outdated.ts';

const digest = (hexDigit: string) => `sha256:${hexDigit.repeat(64)}`;
const image = {
  app: 'shop',
  service: 'web',
  image: 'node:24',
  base: false,
  running: digest('a'),
  newest: digest('a'),
  outdated: false,
  pinned: false,
  error: '',
  askedAt: 1,
  newerTags: [],
  tagsError: '',
};

it('shows the running and the newest digest of each image, and the command to update', () => {
  const images = [
    image,
    { ...image, base: true, newest: digest('b'), outdated: true },
    { ...image, service: 'db', newest: '', error: 'no route' },
    { ...image, service: 'old', image: '', base: true, running: '', newest: '', error: 'not known' },
    { ...image, service: 'pinned', pinned: true },
    { ...image, service: 'index', newest: digest('c') },
  ];
  expect(outdatedText({ images, templates: [], problems: ['n2: away'], details: [] })).toBe(
    `
APP   SERVICE  IMAGE             RUNS          REGISTRY
shop  web      node:24           aaaaaaaaaaaa  up to date
shop  web      built on node:24  aaaaaaaaaaaa  bbbbbbbbbbbb, newer
shop  db       node:24           aaaaaaaaaaaa  ?: no route
shop  old      built             ?             ?: not known
shop  pinned   node:24           aaaaaaaaaaaa  pinned by digest
shop  index    node:24           aaaaaaaaaaaa  cccccccccccc, up to date for this platform

To deploy the newer images, run:
  covey app update shop

Problems:
  n2: away`.trim(),
  );
});

it('lists newer tags by the kind of change, and suggests no update for them', () => {
  const newerTags = [
    { change: 'patch', tag: '1.4.7', image: 'wiki:1.4.7' },
    { change: 'major', tag: '2.0.0', image: 'wiki:2.0.0' },
  ];
  const images = [
    { ...image, image: 'wiki:1.4.2', newerTags },
    { ...image, service: 'api', tagsError: 'No route.' },
  ];
  const text = outdatedText({ images, templates: [], problems: [], details: [] });
  expect(text).toContain(`Newer tags:
APP   SERVICE  IMAGE       PATCH  MINOR  MAJOR
shop  web      wiki:1.4.2  1.4.7  -      2.0.0`);
  expect(text).toContain('Cannot check for newer tags:\n  node:24: No route.');
  expect(text).not.toContain('covey app update');
});
