import { describe, expect, it } from 'vitest';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { deploy, event, startBridge } from './event-bridge-fixture.ts';

describe('a valid event', () => {
  it.each([
    [
      event(
        'deploy',
        { repo: ' https://h/foo ', branch: ' m ', master: 'n1', slave: 'n2', update: true },
        'e-1',
      ),
      'Deploy',
      { repo: 'https://h/foo', branch: 'm', master: 'n1', slave: 'n2', update: true },
    ],
    [
      event('deploy', { repo: 'https://h/foo', branch: 'm', master: 'n1', slave: null, future: 1 }, 'e-2'),
      'Deploy',
      { repo: 'https://h/foo', branch: 'm', master: 'n1', slave: '', update: false },
    ],
    [
      event('destroy', { repo: 'https://h/foo', branch: 'm' }, 'e-3'),
      'Destroy',
      { repo: 'https://h/foo', branch: 'm' },
    ],
    [
      event('migrate', { repo: 'https://h/foo', branch: 'm', target: { branch: ' q ' } }, 'e-4'),
      'Migrate',
      {
        source: { name: '', repo: 'https://h/foo', branch: 'm' },
        target: { name: '', repo: '', branch: 'q' },
        noUpdate: false,
      },
    ],
    [
      event(
        'migrate',
        {
          repo: 'https://h/foo',
          branch: 'm',
          target: { repo: 'https://h/bar', branch: null },
          update: false,
        },
        'e-5',
      ),
      'Migrate',
      { target: { name: '', repo: 'https://h/bar', branch: '' }, noUpdate: true },
    ],
  ])(
    "starts an operation that waits for the lock and has the event's ID as its request ID (%#)",
    async (fired, method, request) => {
      const { fire, began, calls, end, settled, log } = startBridge();
      fire(fired);
      await began(1);
      expect(calls[0]).toMatchObject({
        method,
        request: { ...request, wait: true, planOnly: false, requestId: fired.id },
        call: { caller: { name: `event ${fired.id}`, role: 'operator' } },
      });
      end(fired.id);
      await settled(fired.id, 'done');
      expect(log.map(({ level, msg }) => [level, msg])).toEqual([['warn', 'mind']]);
    },
  );

  it('is marked as failed and logged if its operation fails', async () => {
    const { fire, began, end, settled, log } = startBridge();
    const fired = deploy('https://h/foo');
    fire(fired);
    await began(1);
    end(fired.id, new CoveyError('refused', 'n1 is dead'));
    await settled(fired.id, 'failed');
    expect(log).toContainEqual(
      expect.objectContaining({
        level: 'error',
        event: fired.id,
        msg: expect.stringContaining('n1 is dead'),
      }),
    );
  });

  it('is not run if another peer has claimed it', async () => {
    const { set, quiet, calls } = startBridge();
    const fired = deploy('https://h/foo');
    set({ id: fired.id, state: 'running', node: 'n2', since: '', event: fired });
    await quiet();
    expect(calls).toEqual([]);
  });

  it('is not run if it was fired before the first start', async () => {
    const pastEvents = [deploy('https://h/foo')];
    const { history, quiet, calls } = startBridge(pastEvents);
    await quiet();
    expect(history).toEqual(pastEvents);
    expect(calls).toEqual([]);
  });
});

describe('an invalid or failing event', () => {
  it('is logged and ignored if its name is unknown', async () => {
    const { fire, quiet, log, records, calls } = startBridge();
    fire(event('explode', { repo: 'https://h/foo', branch: 'm' }));
    await quiet();
    expect(log).toMatchObject([{ level: 'error', msg: 'Unknown event name: explode' }]);
    expect(records.size).toBe(0);
    expect(calls).toEqual([]);
  });

  it.each<[string, string, unknown]>([
    ['a payload that is not JSON', 'deploy', 'repo=foo'],
    ['an empty payload', 'deploy', ''],
    ['an array as the payload', 'deploy', []],
    ['no master', 'deploy', { repo: 'https://h/foo', branch: 'm' }],
    ['an empty branch', 'deploy', { repo: 'https://h/foo', branch: ' ', master: 'n1' }],
    ['a number as the master', 'deploy', { repo: 'https://h/foo', branch: 'm', master: 1 }],
    [
      "a string as the deploy's update flag",
      'deploy',
      { repo: 'https://h/foo', branch: 'm', master: 'n1', update: 'yes' },
    ],
    ['no branch', 'destroy', { repo: 'https://h/foo' }],
    ['no target', 'migrate', { repo: 'https://h/foo', branch: 'm' }],
    ['an empty target', 'migrate', { repo: 'https://h/foo', branch: 'm', target: {} }],
    ['a blank target', 'migrate', { repo: 'https://h/foo', branch: 'm', target: { branch: '' } }],
    [
      'the source as its target',
      'migrate',
      { repo: 'https://h/foo', branch: 'm', target: { repo: 'https://h/foo.git', branch: 'm' } },
    ],
    [
      "a string as the migrate's update flag",
      'migrate',
      { repo: 'r', branch: 'm', target: { branch: 'q' }, update: 'no' },
    ],
  ])('with %s is logged with the expected format and ignored', async (_, name, payload) => {
    const { fire, quiet, log, records, calls } = startBridge();
    fire(event(name, payload));
    await quiet();
    expect(log).toMatchObject([
      { level: 'error', msg: expect.stringMatching(/^Wrong event payload format\. Please provide json: \{/) },
    ]);
    expect(records.size).toBe(0);
    expect(calls).toEqual([]);
  });

  it('does not block the next event', async () => {
    const { fire, began } = startBridge();
    fire(event('deploy', 'nonsense'));
    fire(deploy('https://h/foo'));
    await began(1);
  });

  it('is retried if a Consul server that has just started does not know the token yet', async () => {
    const { fire, began, end, settled, calls } = startBridge();
    const event = deploy('https://h/shop');
    fire(event);
    await began(1);
    end(event.id, new CoveyError('denied', 'ACL not found', { reason: 'unknown-consul-token' }));
    await began(2);
    end(event.id);
    await settled(event.id, 'done');
    expect(calls).toHaveLength(2);
  });

  it('is retried after a transient error, for up to 15 attempts', async () => {
    const { fire, began, end, settled, calls } = startBridge();
    const [lucky, unlucky] = [deploy('https://h/lucky'), deploy('https://h/unlucky')];
    fire(lucky);
    await began(1);
    end(lucky.id, new CoveyError('unavailable', 'no leader'));
    await began(2);
    end(lucky.id);
    await settled(lucky.id, 'done');
    fire(unlucky);
    for (let tries = 1; tries <= 15; tries++) {
      await began(2 + tries);
      end(unlucky.id, new CoveyError('timeout', 'n1 says nothing'));
    }
    await settled(unlucky.id, 'failed');
    expect(calls).toHaveLength(17);
  });

  it.each([
    ['is not retried after a timeout if the app was already stopped', 'script@n1', 'timeout', 'failed', 1],
    [
      'is retried if a node was unavailable, even if the app was already stopped',
      'script@n1',
      'unavailable',
      'done',
      2,
    ],
    ['is retried after a timeout if the app was not stopped yet', 'fetch@n1', 'timeout', 'done', 2],
  ] as const)('%s', async (_, id, code, outcome, tries) => {
    const { fire, began, end, settled, calls } = startBridge([], { step: { id } });
    const fired = deploy('https://h/slow');
    fire(fired);
    await began(1);
    end(fired.id, new CoveyError(code, 'update.sh did not end within 21600 s'));
    if (tries > 1) {
      await began(2);
      end(fired.id);
    }
    await settled(fired.id, outcome);
    expect(calls).toHaveLength(tries);
  });
});
