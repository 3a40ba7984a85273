import { basename } from 'node:path';
import { expect, it } from 'vitest';
import { deployDirectory } from '../../../src/app/record.ts';
import { appOfReleaseName, isReleaseOf } from '../../../src/lib/release-names.ts';

const APPS = ['shop', 'shop-staging', 'shop-2', 'shop2', 'myshop', 'shop_master.ddb14', 'shop-2_a-b.12345'];

const directoryOf = (app: string, id: string) =>
  basename(deployDirectory('/deploy', app, { deploy_id: id, deploy_date: '2020-01-02T030405.000000' }));

it.each(APPS)('attributes each release directory of %s to that app alone', (app) => {
  for (const id of ['1', 'staging-1', '2-a', '']) {
    const directory = directoryOf(app, id);
    expect(APPS.filter((each) => isReleaseOf(each, directory))).toEqual([app]);
    expect(appOfReleaseName(directory)).toBe(app);
  }
});

it('keeps the directory names of apps that are named after a repository', () => {
  expect(directoryOf('my-shop_a-b.12345', 'x-1')).toBe('my-shop_a-b.12345-x-1');
});
