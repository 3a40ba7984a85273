import { describe, expect, it } from 'vitest';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { deploy, event, startBridge } from './event-bridge-fixture.ts';

describe('the events of one app', () => {
  it('run in Lamport time order, regardless of the form of the repository URL', async () => {
    const { fire, began, end, calls, quiet, settled } = startBridge();
    const [one, two, three] = [
      deploy('https://h/foo'),
      deploy('https://h/foo.git'),
      deploy('ssh://git@h/Foo'),
    ];
    for (const each of [one, two, three]) fire(each);
    await began(1);
    await quiet();
    expect(calls).toHaveLength(1);
    end(one.id);
    await began(2);
    // A failure does not block the next event.
    end(two.id, new CoveyError('failed', 'broke'));
    await began(3);
    end(three.id);
    await settled(three.id, 'done');
    expect(calls.map(({ request }) => request.requestId)).toEqual([one.id, two.id, three.id]);
  });

  it('do not wait for the events of another app', async () => {
    const { fire, began } = startBridge();
    fire(deploy('https://h/foo'));
    fire(deploy('https://h/bar'));
    await began(2);
  });

  it('share a queue with a migrate that has the app as its source or target', async () => {
    const { fire, began, end, calls, quiet, settled } = startBridge();
    const first = deploy('https://h/b');
    const target = { repo: 'https://h/b' };
    const migrated = event('migrate', { repo: 'https://h/a', branch: 'master', target });
    const fired = [first, migrated, deploy('https://h/a'), deploy('https://h/c')];
    for (const each of fired) fire(each);
    await began(2);
    await quiet();
    const ids = () => calls.map(({ request }) => request.requestId);
    expect(ids()).toEqual([first.id, fired[3]?.id]);
    end(first.id);
    await began(3);
    await quiet();
    expect(ids().at(-1)).toBe(migrated.id);
    end(migrated.id);
    await began(4);
    for (const { id } of fired.slice(2)) end(id);
    for (const { id } of fired) await settled(id, 'done');
  });

  it('finish a started event before an older one that arrived later', async () => {
    const { set, fire, quiet, began, calls, end, settled } = startBridge();
    const [earlier, started] = [deploy('https://h/foo'), deploy('https://h/foo')];
    set({ id: started.id, state: 'running', node: 'n2', since: '', event: started });
    fire(earlier);
    await quiet();
    expect(calls).toEqual([]);
    set({ id: started.id, state: 'abandoned', node: 'n2', since: '', event: started });
    await began(1);
    expect(calls[0]?.request.requestId).toBe(started.id);
    end(started.id);
    await settled(started.id, 'done');
    await began(2);
    expect(calls[1]?.request.requestId).toBe(earlier.id);
  });

  it('wait for an event that another peer is running, and resume it if that peer dies', async () => {
    const { set, fire, quiet, began, calls, end, settled } = startBridge();
    const [first, second] = [deploy('https://h/foo'), deploy('https://h/foo')];
    set({ id: first.id, state: 'running', node: 'n2', since: '', event: first });
    fire(second);
    await quiet();
    expect(calls).toEqual([]);
    set({ id: first.id, state: 'abandoned', node: 'n2', since: '', event: first });
    await began(1);
    expect(calls[0]?.request.requestId).toBe(first.id);
    end(first.id);
    await settled(first.id, 'done');
    await began(2);
    expect(calls[1]?.request.requestId).toBe(second.id);
  });
});

describe('a peer', () => {
  it('cancels the operation if it loses its claim, and retries the event if no other peer claims it', async () => {
    const { fire, began, calls, lose, end, quiet, settled } = startBridge();
    const fired = deploy('https://h/foo');
    fire(fired);
    await began(1);
    lose(fired.id);
    expect(calls[0]?.call.signal.aborted).toBe(true);
    await quiet();
    // The operation fails only later, after its undo.
    end(fired.id, new CoveyError('cancelled', 'the session was lost'));
    await began(2);
    end(fired.id);
    await settled(fired.id, 'done');
  });

  it('leaves its event unfinished for the other peers if it stops', async () => {
    const { fire, began, end, controller, bridge, outcome, quiet } = startBridge();
    const fired = deploy('https://h/foo');
    fire(fired);
    await began(1);
    controller.abort();
    end(fired.id, new CoveyError('cancelled', 'the peer stops'));
    await bridge;
    await quiet();
    expect(outcome(fired.id)).toBe('running');
  });
});
