import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP } from 'node:net';

interface HostedRecord {
  /** Relative to covey.test, or `@`. */
  name: string;
  type: string;
  value: string;
  ttl: number;
  proxied?: boolean;
}

export interface HostedApi {
  /** The method and path of each request so far. */
  requests: string[];
  handle(request: IncomingMessage, body: string, response: ServerResponse): void;
}

type Reply = [status: number, body: object | string];

function pageOf<T>(all: T[], { searchParams }: URL, defaultSize: number, maxSize: number) {
  const size = Math.min(maxSize, Number(searchParams.get('per_page') ?? defaultSize));
  const page = Number(searchParams.get('page') ?? 1);
  return { items: all.slice((page - 1) * size, page * size), page, size, last: Math.ceil(all.length / size) };
}

const matching = <T extends { name: string; type: string }>(all: T[], { searchParams }: URL): T[] =>
  all.filter((each) =>
    (['name', 'type'] as const).every((key) => (searchParams.get(key) ?? each[key]) === each[key]),
  );

function listDigitalOcean(records: HostedRecord[], url: URL): object {
  const all = records.map(({ name, type, value, ttl }, id) => ({ id, name, type, data: value, ttl }));
  const { items, page, size, last } = pageOf(all, url, 20, 200);
  const next = `https://api.digitalocean.com${url.pathname}?page=${page + 1}&per_page=${size}`;
  return { domain_records: items, links: page < last ? { pages: { next } } : {} };
}

function listCloudflare(records: HostedRecord[], url: URL): object {
  if (url.pathname.endsWith('/zones'))
    return { result: [{ id: 'z1', name: 'covey.test' }], result_info: { total_pages: 1 } };
  const all = records.map((record, id) => ({
    ...record,
    id: `r${id}`,
    name: `${record.name}.covey.test`,
    content: record.value,
  }));
  const { items, page, last } = pageOf(matching(all, url), url, 100, 5_000);
  return { result: items, result_info: { page, total_pages: last } };
}

function listHetzner(records: HostedRecord[], url: URL): object {
  if (!url.pathname.endsWith('/rrsets')) return { zone: { id: 1 } };
  const groups = Map.groupBy(matching(records, url), ({ name, type }) => `${name}/${type}`);
  const all = [...groups.values()].map((group) => ({ ...group[0], records: group }));
  const { items, page, last } = pageOf(all, url, 25, 50);
  return { rrsets: items, meta: { pagination: { page, last_page: last, next_page: page + 1 } } };
}

function changeHetzner(records: HostedRecord[], url: URL, body: string): Reply {
  const [name = '', type = '', , action] = decodeURIComponent(url.pathname).split('/').slice(-4);
  const { ttl, records: [{ value }] = [{}] } = JSON.parse(body);
  const set = records.filter((each) => each.name === name && each.type === type);
  if (action === 'change_ttl') for (const record of set) record.ttl = ttl;
  else if (action === 'remove_records')
    for (const record of set.filter((each) => each.value === value))
      records.splice(records.indexOf(record), 1);
  else if (set.every((record) => record.ttl === ttl)) records.push({ name, type, value, ttl });
  else return [422, { error: { message: 'The TTLs differ' } }];
  return [201, { action: { status: 'success' } }];
}

function listRoute53(records: HostedRecord[]): string {
  const sets = records.map(({ name, type, value, ttl }) => {
    const data = isIP(value)
      ? `<TTL>${ttl}</TTL><ResourceRecords><ResourceRecord><Value>${value}</Value></ResourceRecord></ResourceRecords>`
      : `<AliasTarget><DNSName>${value}</DNSName></AliasTarget>`;
    return `<ResourceRecordSet><Name>${name}.covey.test.</Name><Type>${type}</Type>${data}</ResourceRecordSet>`;
  });
  return `<Response><ResourceRecordSets>${sets.join('')}</ResourceRecordSets></Response>`;
}

/**
 * Imitates the listings of DigitalOcean, Cloudflare, Hetzner and Route 53, and Hetzner's changes.
 * @param rejection the reason with which every change fails
 */
export function createHostedApi(records: HostedRecord[], rejection?: string): HostedApi {
  function list(url: URL): object | string {
    if (url.pathname.startsWith('/v2/')) return listDigitalOcean(records, url);
    if (url.pathname.startsWith('/client/')) return listCloudflare(records, url);
    return url.pathname.startsWith('/v1/') ? listHetzner(records, url) : listRoute53(records);
  }

  function change(url: URL, body: string): Reply {
    // Hetzner accepts a change, and reports the failure in its action.
    if (url.pathname.startsWith('/v1/'))
      return rejection
        ? [201, { action: { status: 'error', error: { message: rejection } } }]
        : changeHetzner(records, url, body);
    if (url.pathname.includes('/hostedzone/'))
      return [
        400,
        `<ErrorResponse><Error><Code>InvalidInput</Code><Message>${rejection}</Message></Error></ErrorResponse>`,
      ];
    return [400, { errors: [{ code: 1, message: rejection }] }];
  }

  const requests: string[] = [];
  return {
    requests,
    handle: ({ method, url: path = '' }, body, response) => {
      requests.push(`${method} ${path}`);
      const url = new URL(path, 'http://127.0.0.1');
      const [status, reply] = method === 'GET' ? [200, list(url)] : change(url, body);
      // Some APIs escape slashes, which hides a credential from a literal search.
      response
        .writeHead(status)
        .end(typeof reply === 'string' ? reply : JSON.stringify(reply).replaceAll('/', '\\/'));
    },
  };
}
