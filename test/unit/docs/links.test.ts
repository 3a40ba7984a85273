import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';

const read = (name: string) => readFileSync(`${root}${name}`, 'utf8');
const withoutCode = (page: string) => page.replace(/^ *```.*?^ *```$/gms, '');

const pages = globSync(['*.md', 'docs/**/*.md', 'examples/**/*.md'], { cwd: root });

/** Returns the anchors that GitHub generates for the headings of a page. */
function anchorsOf(page: string): Set<string> {
  const headings = [...withoutCode(read(page)).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) => heading);
  return new Set(headings.map(anchorOf));
}

const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\d_ -]/gu, '')
    .replaceAll(' ', '-');

test.each(pages)('every link in %s points to an existing file and heading', (page) => {
  const links = [...withoutCode(read(page)).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  const broken = links.filter((link) => {
    if (/^[a-z]+:/.test(link)) return false;
    const [path = '', anchor] = link.split('#');
    const target = path === '' ? page : normalize(join(dirname(page), path));
    if (!existsSync(`${root}${target}`)) return true;
    return anchor !== undefined && !anchorsOf(target).has(anchor);
  });
  expect(broken).toEqual([]);
});

/**
 * Matches a reference to a page in a hint or an alert, with or without a heading:
 * `docs/guides/nodes.md, "Disk space"`, `"Disks" in docs/…`, `README, "Run it"`.
 */
const mention =
  /(?:"(?<before>[^"\n]+)" in )?(?<page>docs\/[\w/-]+\.md|\bREADME\b)(?:, "(?<behind>[^"\n]+)")?/g;

test('every page and heading that a hint, a comment or a script mentions exists', () => {
  const sources = globSync(['src/**/*.ts', 'proto/**/*.proto', 'node/!(systemd)', 'examples/**/*.yml'], {
    cwd: root,
  });
  const mentions = sources.flatMap((name) =>
    [...read(name).matchAll(mention)].map(({ groups: { page = '', before, behind } = {} }) => ({
      name,
      page: page === 'README' ? 'README.md' : page,
      heading: before ?? behind,
    })),
  );
  expect(mentions.some(({ heading }) => heading !== undefined)).toBe(true);
  const broken = mentions.filter(
    ({ page, heading }) =>
      !existsSync(`${root}${page}`) || (heading !== undefined && !anchorsOf(page).has(anchorOf(heading))),
  );
  expect(broken).toEqual([]);
});
