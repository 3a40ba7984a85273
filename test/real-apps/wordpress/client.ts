import { expect } from 'vitest';
import { z } from 'zod';
import { type Browser, bodyOf } from '../browser.ts';
import { type AppClient, GATEWAY, notesIn, PASSWORD, PICTURE, type SiteAuthor } from '../client.ts';

export const WORDPRESS_HOST = 'press.apps.lab';

const USER = 'operator';
const POSTS = '/?rest_route=/wp/v2/posts';
/** The largest page that the REST API returns. */
const PAGE_SIZE = 100;
const posted = z.looseObject({ link: z.url() });
const uploaded = z.looseObject({ source_url: z.url() });
const pathOf = (url: string): string => {
  const { pathname, search } = new URL(url);
  return `${pathname}${search}`;
};

/**
 * WordPress. It is set up through its installation form, and posts are written through its REST
 * API.
 */
export const wordpress = {
  async setUp(site, node) {
    const first = await site.ask(node, '/');
    if (first.headers.location !== `https://${site.host}/wp-admin/install.php`)
      throw new Error(`WordPress begins with ${first.status} ${first.headers.location}`);
    const done = await site.ask(node, '/wp-admin/install.php?step=2', {
      form: {
        weblog_title: 'An example',
        user_name: USER,
        admin_password: PASSWORD,
        admin_password2: PASSWORD,
        admin_email: 'operator@example.com',
        blog_public: '0',
        language: '',
      },
    });
    if (!done.body.includes('WordPress has been installed')) throw new Error(done.body);
  },

  async logIn(site, node) {
    // WordPress first checks that the browser stores cookies.
    await site.ask(node, '/wp-login.php');
    const login = await site.ask(node, '/wp-login.php', {
      form: { log: USER, pwd: PASSWORD, testcookie: '1' },
    });
    if (login.status !== 302) throw new Error(login.body);
  },

  async write(site, node, text) {
    const nonce = await nonceOf(site, node);
    const picture = uploaded.parse(
      JSON.parse(
        (
          await site.ask(node, '/?rest_route=/wp/v2/media', {
            body: PICTURE,
            headers: {
              'x-wp-nonce': nonce,
              'content-type': 'image/png',
              'content-disposition': 'attachment; filename="point.png"',
            },
          })
        ).body,
      ),
    ).source_url;
    const { link } = posted.parse(
      JSON.parse(
        (
          await site.ask(node, POSTS, {
            form: { title: text, content: `<p>${text}</p><img src="${picture}">`, status: 'publish' },
            headers: { 'x-wp-nonce': nonce },
          })
        ).body,
      ),
    );
    return { text, page: pathOf(link), picture: pathOf(picture) };
  },
} satisfies SiteAuthor & { setUp: SiteAuthor['logIn'] };

/** Sets up a new site with an uploaded picture, logs in, and stores notes as private posts. */
export async function wordpressClient(site: Browser): Promise<AppClient> {
  await wordpress.setUp(site, GATEWAY);
  await wordpress.logIn(site, GATEWAY);
  const { text, page, picture } = await wordpress.write(site, GATEWAY, 'The first post');
  const headers = { 'x-wp-nonce': await nonceOf(site, GATEWAY) };
  return {
    async write(title, signal) {
      const form = { title, status: 'private' };
      bodyOf(await site.ask(GATEWAY, `${POSTS}&_fields=id`, { form, headers, signal }), 201);
    },
    async read(signal) {
      const notes: string[] = [];
      for (;;) {
        const query = `status=private&_fields=title&orderby=id&order=asc&per_page=${PAGE_SIZE}&offset=${notes.length}`;
        const found = notesIn(bodyOf(await site.ask(GATEWAY, `${POSTS}&${query}`, { headers, signal })));
        notes.push(...found);
        if (found.length < PAGE_SIZE) return notes;
      }
    },
    async verify() {
      expect(bodyOf(await site.ask(GATEWAY, page))).toContain(text);
      expect(bodyOf(await site.ask(GATEWAY, picture))).toContain('PNG');
    },
  };
}

/** Returns the nonce that the REST API requires as CSRF protection. */
async function nonceOf(site: Browser, node: Parameters<Browser['ask']>[0]): Promise<string> {
  const { body } = await site.ask(node, '/wp-admin/admin-ajax.php?action=rest-nonce');
  if (!/^[0-9a-f]{10}$/.test(body)) throw new Error(`not logged in: ${body}`);
  return body;
}
