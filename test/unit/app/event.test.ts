import { describe, expect, it } from 'vitest';
import { appsOfEvent, readEvent } from '../../../src/app/event.ts';

const repo = 'https://h/foo';
const rawEvent = (name: string, payload: unknown) => ({
  name,
  payload: typeof payload === 'string' ? payload : JSON.stringify(payload),
});

describe('a Consul event', () => {
  it('is parsed into a request, with defaults for omitted fields', () => {
    expect(readEvent(rawEvent('deploy', { repo, branch: ' m ', master: 'n1', future: 1 }))).toEqual({
      name: 'deploy',
      payload: { repo, branch: 'm', master: 'n1', update: false },
    });
    expect(readEvent(rawEvent('migrate', { repo, branch: 'm', target: { branch: 'q' } }))).toMatchObject({
      payload: { update: true },
    });
  });

  it.each([
    [
      'an unknown name',
      'explode',
      '{}',
      'Unknown event name: explode',
      'Use one of these events: deploy, destroy, migrate.',
    ],
    [
      'a payload that is not JSON',
      'destroy',
      'repo=foo',
      'Wrong event payload format. Please provide json: {',
      'The payload is not valid JSON.',
    ],
    ['an empty payload', 'destroy', '', 'Wrong event payload format.', 'The payload is not valid JSON.'],
    [
      'a list as the payload',
      'destroy',
      '[]',
      'Wrong event payload format.',
      'payload: Invalid input: expected object',
    ],
    [
      'several invalid fields',
      'deploy',
      { repo, branch: ' ', master: 1 },
      '"master": "…", "slave": "…" (optional)',
      /^Correct these errors: branch: .*; master: .*expected string/,
    ],
    [
      'the same app as source and target',
      'migrate',
      { repo, branch: 'm', target: { repo: `${repo}.git` } },
      'Wrong event payload format.',
      'payload: source and target are the same app.',
    ],
  ])('with %s is rejected with a hint', (_, name, payload, message, hint) => {
    expect(() => readEvent(rawEvent(name, payload))).toThrow(
      expect.objectContaining({
        code: 'invalid',
        message: expect.stringContaining(message),
        hint: typeof hint === 'string' ? expect.stringContaining(hint) : expect.stringMatching(hint),
      }),
    );
  });
});

describe('appsOfEvent', () => {
  it.each([
    ['deploy', { repo, branch: 'm', master: 'n1' }, ['foo_m.6cc7c']],
    ['migrate', { repo, branch: 'm', target: { branch: 'q' } }, ['foo_m.6cc7c', 'foo_q.6cc7c']],
    ['deploy', { repo, branch: 'm', target: { branch: 'q' } }, ['foo_m.6cc7c']],
    ['deploy', { repo: 'h', branch: '' }, []],
    ['deploy', '{', []],
  ])('returns the apps of a %s event with the payload %j', (name, payload, apps) => {
    const found = appsOfEvent(rawEvent(name, payload));
    expect(found.map((app) => app.split('.')[0])).toEqual(apps.map((app) => app.split('.')[0]));
  });
});
