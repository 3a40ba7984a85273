import { expect, it } from 'vitest';
import { pairVolumes } from '../../../src/app/volume-pairs.ts';

const source = { app: 'old-shop', volumes: ['oldshop_db', 'oldshop_data-5d41a2', 'custom'] };
const pair = (volumes: string[], requested: string[]) =>
  pairVolumes(source, { app: 'shop', volumes }, requested).map((each) => `${each.source}>${each.target}`);

it.each([
  [
    ['shop_db', 'shop_data-5d41a2', 'custom', 'shop_more'],
    [],
    ['oldshop_db>shop_db', 'oldshop_data-5d41a2>shop_data-5d41a2', 'custom>custom'],
  ],
  [['shop_db'], ['db', 'db'], ['oldshop_db>shop_db']],
  [
    ['shop_pg', 'files'],
    ['oldshop_db=pg', 'custom=files'],
    ['oldshop_db>shop_pg', 'custom>files'],
  ],
])('pairs the target volumes %j for the selection %j', (volumes, requested, expected) => {
  expect(pair(volumes, requested)).toEqual(expected);
});

it.each([
  [[], 'matches oldshop_data-5d41a2, custom'],
  [['nothing'], 'old-shop has no volume "nothing"'],
  [['db=blog_db'], 'shop has no volume "blog_db"'],
  [['db='], 'shop has no volume ""'],
  [['db', 'custom=db'], 'shop_db is used more than once'],
])('rejects the selection %j', (requested, message) => {
  expect(() => pair(['shop_db'], requested)).toThrow(message);
});
