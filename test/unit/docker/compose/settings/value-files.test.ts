import { expect, it } from 'vitest';
import { withValueFiles } from '../../../../../src/docker/compose/settings/value-files.ts';

const context = {
  root: '/deploy/shop',
  directory: '/run/values',
  key: Buffer.alloc(32),
  envTexts: new Map([['.env', 'A=1\n']]),
  listed: ['.env'],
  isReadOnly: false,
};

/** Returns a service with its value files, and the file that it has at a path. */
function convert(web: object, top: object, target: string) {
  const { model, files } = withValueFiles({ ...top, services: { web } }, context);
  const mount = model.services.web?.volumes?.find((each) => each.target === target);
  return { web: model.services.web, mount, file: files.find(({ path }) => path === mount?.source) };
}

it.each([
  [{}, { uid: 0, mode: 0o444 }],
  [{ uid: '1000' }, { uid: 1000, mode: 0o444 }],
  [
    { uid: '1000', mode: '0400' },
    { uid: 1000, mode: 0o400 },
  ],
])('a secret from a variable with %j has the owner and mode that Compose gives it', (options, expected) => {
  const secrets = { key: { environment: 'KEY', 'x-covey-value': 'value' } };
  const { file } = convert({ secrets: [{ source: 'key', ...options }] }, { secrets }, '/run/secrets/key');
  expect(file).toMatchObject({ content: 'value', ...expected });
});

const configs = { inline: { content: 'a $$b' }, onDisk: { file: '/deploy/shop/a.conf' } };
const withProjectMount = (readOnly: boolean) => ({
  volumes: [{ type: 'bind', source: '/deploy/shop', target: '/app', read_only: readOnly }],
  configs: [{ source: 'inline' }, { source: 'onDisk' }],
});

it('an inline config is mounted if an env file lies in a read-only mount, where Docker cannot copy it', () => {
  const { web, mount, file } = convert(withProjectMount(true), { configs }, '/inline');
  expect(web?.configs).toEqual([{ source: 'onDisk' }]);
  expect(mount).toMatchObject({ read_only: false });
  expect(file).toMatchObject({ content: 'a $b', uid: 0, mode: 0o444 });
});

it('an inline config is left to Compose if the env file lies in a writable mount', () => {
  const { web, mount } = convert(withProjectMount(false), { configs }, '/inline');
  expect(web?.configs).toHaveLength(2);
  expect(mount).toBeUndefined();
});
