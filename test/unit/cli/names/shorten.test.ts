import { expect, it } from 'vitest';
import { projectOf } from '../../../../src/app/identity.ts';
import { createShortener, mapMessages, mayHaveLongNames } from '../../../../src/cli/names/shorten.ts';

const SHOP = 'shop_master.ddb14';
const BLOG = 'My-blog_main.c83c5';
const DATA = `${projectOf(SHOP)}_data`;
const FILES = `${projectOf(SHOP)}_user_files`;
const POSTS = `${projectOf(BLOG)}_posts`;
const shorten = createShortener([{ name: SHOP }, { name: BLOG }]);

it.each([
  [`${SHOP} is down.`, 'shop is down.'],
  [`${SHOP}: cannot lock ${BLOG}.`, 'shop: cannot lock My-blog.'],
  [`2 apps (${SHOP}, ${BLOG}) use ${SHOP}'s port`, "2 apps (shop, My-blog) use shop's port"],
  [`${SHOP}: volume ${DATA} is full.`, 'shop: volume data is full.'],
  [`Volume ${POSTS} of ${BLOG} is full.`, 'Volume posts of My-blog is full.'],
  [
    `${SHOP} loses volumes ${DATA}, ${POSTS} and ${FILES}.`,
    `shop loses volumes data, ${POSTS} and user_files.`,
  ],
  [`${SHOP} has volume ${DATA} and volume ${FILES}`, 'shop has volume data and volume user_files'],
  [`${SHOP} and ${BLOG} share volume ${DATA}.`, `shop and My-blog share volume ${DATA}.`],
  [`${SHOP} failed:\n    ${SHOP} exited\nCheck ${SHOP}.`, `shop failed:\n    ${SHOP} exited\nCheck shop.`],
  [
    `${SHOP} is down. Run \`covey app show ${SHOP} --json\`.`,
    `shop is down. Run \`covey app show ${SHOP} --json\`.`,
  ],
])('shortens %j', (message, expected) => {
  expect(mayHaveLongNames(message)).toBe(true);
  expect(shorten(message)).toBe(expected);
});

it('shortens the volumes of the current app only if the message names no other app', () => {
  expect(shorten(`snapshot volume ${DATA}`, SHOP)).toBe('snapshot volume data');
  expect(shorten(`snapshot volume ${DATA}`, BLOG)).toBe(`snapshot volume ${DATA}`);
  expect(shorten(`snapshot volume ${DATA}`)).toBe(`snapshot volume ${DATA}`);
  expect(shorten(`${BLOG} uses volume ${DATA}`, SHOP)).toBe(`My-blog uses volume ${DATA}`);
});

it('keeps the full name of a volume if another volume of the app has its short name', () => {
  const withExternal = createShortener([{ name: SHOP, volumes: ['data', DATA] }]);
  expect(withExternal(`copy volume ${DATA}`, SHOP)).toBe(`copy volume ${DATA}`);
});

it.each([
  `Correct the key app/${SHOP} in Consul.`,
  `Cannot read /deploy/${SHOP}-1/compose.yaml or ${SHOP}/compose.yaml.`,
  `Cannot write ${SHOP}.json.`,
  `The label covey.app=${SHOP} is missing.`,
  `The check ${SHOP}:web failed.`,
  `Container ${projectOf(SHOP)}-web-1 exited.`,
  `Snapshot ${DATA}@2026-03-01T09:00:00.000000 is missing.`,
  `restore volume ${DATA}@2026-03-01T09:00:00.000000`,
  `Cannot read volume ${DATA}/uploads.`,
  `Run \`docker volume ${DATA}\`.`,
  `${DATA} is full.`,
  'There is no app wiki_main.4f94d.',
])('does not change %j', (message) => {
  expect(shorten(message, SHOP)).toBe(message);
});

it('mapMessages changes messages at any depth, but not names, data or the output of a running step', () => {
  const reply = (text: string) => ({
    plan: { app: 'a', steps: [{ title: text, node: 'a' }], warnings: [text] },
    problems: [{ app: 'a', message: text, fix: text }],
    steps: [
      { state: 'FAILED', title: text, detail: text },
      { state: 'RUNNING', title: text, detail: 'a' },
    ],
    data: Buffer.from('a'),
    outcome: null,
  });
  expect(mapMessages(reply('a'), (message) => message.toUpperCase())).toEqual(reply('A'));
});
