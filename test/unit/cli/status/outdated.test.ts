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
  expect(outdatedText({ images, problems: ['n2: away'], details: [] })).toBe(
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
