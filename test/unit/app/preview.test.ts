import { describe, expect, it } from 'vitest';
import { describePreview } from '../../../src/app/preview.ts';
import { recordSchema } from '../../../src/app/record.ts';

const repo = 'https://git.example.com/shop';
const recordWith = (more: object = {}) =>
  recordSchema.parse({ repo_url: `${repo}.git`, branch: 'master', master: 'n1', ...more });
const shop = {
  name: 'shop_master',
  record: recordWith({ domains: ['shop.example.com', 'shop.example.com:8443'] }),
};
const target = { name: 'shop_cart', repoUrl: repo, branch: 'feature/New_Cart', record: undefined };
const now = 1_000;

describe('a preview', () => {
  it("prefixes the app's hosts with its branch name or with the given label", () => {
    expect(describePreview(shop, target, { label: '', until: 2_000 }, now)).toEqual({
      of: 'shop_master',
      label: 'feature-new-cart',
      offline: true,
      until: 2_000,
      hosts: { 'shop.example.com': 'feature-new-cart.shop.example.com' },
    });
    expect(describePreview(shop, target, { label: 'cart', until: 0 }, now).hosts).toEqual({
      'shop.example.com': 'cart.shop.example.com',
    });
  });

  const preview = { of: 'shop_master', label: 'cart', hosts: {}, until: 0 };
  it('stays offline if it is deployed again', () => {
    const existing = { ...target, record: recordWith({ trial: { ...preview, offline: true } }) };
    expect(describePreview(shop, existing, { label: '', until: 0 }, now).offline).toBe(true);
  });

  it('is offline unless a new one is requested online', () => {
    const options = { label: '', until: 0 };
    const withPreview = (trial: object) => ({ ...target, record: recordWith({ trial }) });
    expect(describePreview(shop, target, options, now).offline).toBe(true);
    expect(describePreview(shop, target, { ...options, online: true }, now).offline).toBeUndefined();
    expect(describePreview(shop, withPreview(preview), options, now).offline).toBeUndefined();
    const offline = withPreview({ ...preview, offline: true });
    expect(() => describePreview(shop, offline, { ...options, online: true }, now)).toThrow('cannot change');
  });

  const balanced = { nodes: [], services: ['db'], hosts: [], quorum: ['db'] };
  it.each<[string, Parameters<typeof describePreview>, string]>([
    [
      'another preview',
      [{ ...shop, record: recordWith({ trial: preview }) }, target, { label: '', until: 0 }, now],
      'is itself a preview',
    ],
    [
      "the app's own branch",
      [shop, { ...target, branch: 'master' }, { label: '', until: 0 }, now],
      'shop_cart is not another branch of the repository of shop_master.',
    ],
    [
      'another repository',
      [shop, { ...target, repoUrl: 'x' }, { label: '', until: 0 }, now],
      'shop_cart is not another branch of the repository of shop_master.',
    ],
    [
      'a branch that already has an app',
      [shop, { ...target, record: recordWith() }, { label: '', until: 0 }, now],
      'already exists and is not a preview',
    ],
    [
      'an app with a quorum service',
      [{ ...shop, record: recordWith({ balanced }) }, target, { label: '', until: 0 }, now],
      'the quorum members of',
    ],
    ['an invalid label', [shop, target, { label: 'a.b', until: 0 }, now], 'is not a valid host name prefix'],
    [
      'a branch without letters or digits',
      [shop, { ...target, branch: '_' }, { label: '', until: 0 }, now],
      'is not a valid host name prefix',
    ],
    [
      'an expiry time in the past',
      [shop, target, { label: '', until: 999 }, now],
      'The expiry time of the preview is in the past.',
    ],
  ])('is rejected for %s', (_, args, message) => {
    expect(() => describePreview(...args)).toThrow(message);
  });

  it('gives different labels to long branches with the same beginning', () => {
    const labels = ['parser-8.1.0', 'eslint-plugin-8.1.0'].map((name) => {
      const branch = `dependabot/npm_and_yarn/typescript-eslint/${name}`;
      return describePreview(shop, { ...target, branch }, { label: '', until: 0 }, now).label;
    });
    expect(new Set(labels).size).toBe(2);
    for (const label of labels) expect(label).toMatch(/^dependabot-npm-and-yarn-[a-z-]+-[\da-f]{6}$/);
  });

  it('adds a hash if another preview of the app has the label of the branch', () => {
    const source = { ...shop, labels: ['feature-new-cart'] };
    expect(describePreview(source, target, { label: '', until: 0 }, now).label).toMatch(
      /^feature-new-cart-[\da-f]{6}$/,
    );
  });

  it('retains its hosts when it is deployed again', () => {
    const again = { ...target, record: recordWith({ trial: preview }) };
    expect(describePreview(shop, again, { label: '', until: 5_000 }, now)).toMatchObject({
      until: 5_000,
      hosts: { 'shop.example.com': 'cart.shop.example.com' },
    });
  });
});
