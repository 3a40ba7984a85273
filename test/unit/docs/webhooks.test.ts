import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';
import { CLUSTER_EVENT_KINDS } from '../../../src/handlers/events/detect/cluster-event.ts';
import { diffObservations } from '../../../src/handlers/events/detect/diff.ts';
import { operationFinishedEvent } from '../../../src/handlers/events/detect/operations.ts';
import { pageOfEvent } from '../../../src/handlers/events/webhooks/links.ts';
import { member, observation } from '../handlers/events/detect/observations.ts';

const page = readFileSync(`${root}docs/reference/events.md`, 'utf8');
const examples = [...page.matchAll(/```json\n(.*?)```/gs)].map(([, json = '']) => JSON.parse(json));

test('the events reference lists each event kind with its description', () => {
  const rows = [...page.matchAll(/^\| `([a-z]+\.[a-z]+)` +\| (.*?) +\| (.*?) +\|$/gm)].map(
    ([, kind, text]) => [kind, text],
  );
  expect(rows).toEqual(Object.entries(CLUSTER_EVENT_KINDS));
});

test('the events reference lists the detail fields of each event kind', () => {
  const source = readFileSync(`${root}src/handlers/events/detect/cluster-event.ts`, 'utf8');
  const shapes = new Map(
    [...source.matchAll(/^type (\w+) = (?:(\w+) & )?\{(.*?)\};$/gms)].map(([, name, base, body]) => [
      name,
      { base, body },
    ]),
  );
  const fields = (text: string): string[] => {
    const own = [...text.matchAll(/(\w+): /g)].map(([, name = '']) => name);
    const named = [...text.matchAll(/\b(Of\w+|Ended)\b/g)].flatMap(([name]) => {
      const shape = shapes.get(name);
      return shape ? [...fields(shape.base ?? ''), ...fields(shape.body ?? '')] : [];
    });
    return [...named, ...own];
  };
  for (const [, kind = '', type = ''] of source.matchAll(
    /^ {2}'([a-z]+\.[a-z]+)': ((?:Nothing|Of|Ended|\{).*);$/gm,
  )) {
    const row = page.split('\n').find((line) => line.startsWith(`| \`${kind}\``)) ?? '';
    const documented = [...(row.split('|')[3] ?? '').matchAll(/`(\w+)`/g)].map(([, name]) => name);
    expect([kind, ...documented]).toEqual([kind, ...fields(type.replaceAll(/'\w+'/g, ''))]);
  }
});

test('the JSON examples in the events reference match the events that are sent', () => {
  const lost = observation({
    at: 1772359200000,
    members: [member('node1'), member('node2'), member('node3', 'failed')],
  });
  const failed = {
    app: 'shop_master.ddb14',
    operation: 'deploy',
    id: 'r1',
    by: 'alice',
    coordinator: 'node2',
  };
  const sent = [
    ...diffObservations(observation(), lost),
    operationFinishedEvent(
      { ...failed, outcome: 'failed', elapsedMs: 1_200, error: 'no disk' },
      1772359200000,
    ),
  ];
  expect(examples).toEqual(
    sent.map((each, at) => ({
      id: expect.any(String),
      from: `node${at + 1}`,
      app: '',
      link: `https://covey.example.com/${pageOfEvent(each)}`,
      ...each,
    })),
  );
});
