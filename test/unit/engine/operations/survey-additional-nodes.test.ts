import { expect, it } from 'vitest';
import { namedAppSource } from '../../../../src/app/identity.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import { surveyAdditionalNodes } from '../../../../src/engine/operations/survey.ts';
import type { Action } from '../../../../src/engine/plan.ts';

const EMPTY_SURVEY = {
  volumes: [],
  images: {},
  running: false,
  replicas: {},
  containers: [],
  holds: false,
  creates: true,
};

it.each([
  ['is checked on a new node if the app is identified by its name', namedAppSource('shop').repo, ['n3']],
  ['is not checked if the project has a hash', 'https://git.example.com/shop', []],
])("a compose project with the app's name %s", async (_, repo, expected) => {
  const recordOn = (nodes: string[]) =>
    recordSchema.parse({
      repo_url: repo,
      branch: 'b',
      master: 'n1',
      balanced: { nodes, services: ['web'], hosts: [] },
    });
  const checked: string[] = [];
  const prepare = async (node: string, _title: string, action: Action) => {
    if ('unused' in action) checked.push(node);
    return EMPTY_SURVEY;
  };
  const live = ['n1', 'n2', 'n3'];
  await surveyAdditionalNodes({
    operation: { prepare, signal: new AbortController().signal },
    name: 'shop',
    old: recordOn(['n1', 'n2']),
    record: recordOn(live),
    volumes: [],
    live,
    host: undefined,
  });
  expect(checked).toEqual(expected);
});
