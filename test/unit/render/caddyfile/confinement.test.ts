import { expect, test } from 'vitest';
import { foreignTargetsIn } from '../../../../src/render/caddyfile/confinement.ts';

test.each([
  ['reverse_proxy preview-web-2:80', []],
  ['root * /srv/shop\nfile_server', []],
  ['reverse_proxy shop-web-1:80', ['shop-web-1:80']],
  ['reverse_proxy unix//run/php/shop.sock', ['unix//run/php/shop.sock']],
])('the lines %j of a preview have the foreign upstreams %j', (lines, upstreams) => {
  const caddyfile = `preview.example.com {\n${lines}\n}\n`;
  expect(foreignTargetsIn(caddyfile, ['preview-web-1'])).toEqual(upstreams);
});
