import { expect, test } from 'vitest';
import { parseCopyArguments } from '../../../../src/cli/copy/locations.ts';

test.each([
  ['shop:web:/var/www', 'shop', 'web', '/var/www'],
  ['shop:/var/www', 'shop', '', '/var/www'],
  ['shop:/logs/12:00.log', 'shop', '', '/logs/12:00.log'],
  ['shop_master.ddb14:web:data/a:b', 'shop_master.ddb14', 'web', 'data/a:b'],
])('%s is a path in an app', (text, app, service, path) => {
  const remote = { app, service, path };
  expect(parseCopyArguments('./a:b', text)).toEqual({ direction: 'upload', local: './a:b', remote });
  expect(parseCopyArguments(text, 'dir/a:b')).toEqual({ direction: 'download', local: 'dir/a:b', remote });
});

test.each([
  ['a', 'b'],
  ['shop:/a', 'blog:/b'],
  ['a', 'shop:web:'],
  ['', 'shop:/a'],
  ['-', 'shop:/a'],
])('copying "%s" to "%s" is rejected', (source, destination) => {
  expect(() => parseCopyArguments(source, destination)).toThrow(expect.objectContaining({ code: 'invalid' }));
});
