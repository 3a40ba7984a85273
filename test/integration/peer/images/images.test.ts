import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { cleanup, cutAfter, type ImageNode, operator, transfersOf, useNodes } from './image-nodes.ts';

const nodes = useNodes({ one: 'graph', two: 'graph', three: 'containerd' });

const MB = 1_000_000;
const text = (bytes: number) => randomBytes(bytes / 2).toString('hex');

/** Builds an image of such layers, and gives it the name under which nodes keep it. */
async function keep(node: ImageNode, project: string, layers: readonly string[], from?: string) {
  const id = await node.build(`covey-test/${project}`, layers, from);
  const name = `covey-kept/${project}:${id.replace('sha256:', '')}`;
  await node.docker('tag', id, name);
  return name;
}

/** What `docker load` makes of an image, of which not a byte may differ. */
const look = async (node: ImageNode, name: string) => {
  const format = '{{.Created}} {{json .RootFS.Layers}} {{json .Config}}';
  return node.docker('image', 'inspect', '--format', format, name);
};

describe('images come from a peer', () => {
  it('whole, then only by the layers that are new, and go on from there', async () => {
    const { one, two } = nodes;
    const first = await keep(one, 'shop', [text(4 * MB), text(2 * MB)]);
    const said: string[] = [];
    const whole = await two.take('one', [first], { said });
    expect(whole.bytes / MB).toBeCloseTo(6, 1);
    expect(said.at(-1)).toMatch(/^99 Images: 6\.0 MB sent, [\d.]+ MB\/s$/);
    expect(await look(two, first)).toBe(await look(one, first));
    expect(await two.take('one', [first])).toEqual({ bytes: 0 });

    // Two images that share a layer that is new, upon one that is there.
    const middle = await keep(one, 'middle', [text(MB)], first);
    const web = await keep(one, 'web', [text(MB)], middle);
    const worker = await keep(one, 'worker', [text(MB)], middle);
    const more = await two.take('one', [web, worker]);
    expect(more.bytes / MB).toBeCloseTo(3, 1);
    for (const name of [web, worker]) expect(await look(two, name)).toBe(await look(one, name));

    expect(await two.docker('image', 'ls', '--quiet', 'covey-incoming/layers')).toBe('');
  });

  it('at the same time, twice', async () => {
    const { one, two } = nodes;
    const name = await keep(one, 'twice', [text(2 * MB)]);
    const taken = await Promise.all([two.take('one', [name]), two.take('one', [name, name])]);
    expect(taken.map(({ bytes }) => Math.round(bytes / MB)).sort()).toEqual([0, 2]);
  });

  it('also where the name that keeps it is gone there, but not the image', async () => {
    const { one, two } = nodes;
    const name = await keep(one, 'nameless', [text(MB)]);
    await one.docker('image', 'rm', name);
    expect((await two.take('one', [name])).bytes / MB).toBeCloseTo(1, 1);
  });
});

describe('images go from one kind of store to the other', () => {
  it('and back, and only by the layers that are new', async () => {
    const { one, two, three } = nodes;
    const first = await keep(one, 'plain', [text(2 * MB), text(MB)]);
    const taken = await three.take('one', [first]);
    expect(taken.bytes / MB).toBeCloseTo(3, 1);
    expect(await look(three, first)).toBe(await look(one, first));
    expect(await three.take('one', [first])).toEqual({ bytes: 0 });

    // What containerd's store makes it compresses: to half, for a text of 16 letters.
    const second = await keep(three, 'packed', [text(2 * MB)], first);
    const back = await one.take('three', [second]);
    expect(back.bytes / MB).toBeCloseTo(1.15, 0);
    expect(await look(one, second)).toBe(await look(three, second));
    const third = await keep(one, 'third', [text(MB)], second);
    expect((await three.take('one', [third, second])).bytes / MB).toBeCloseTo(1, 1);
    expect((await two.take('three', [third, second])).bytes / MB).toBeCloseTo(5.2, 0);
    expect(await look(two, third)).toBe(await look(one, third));
    expect(await three.docker('image', 'ls', '--quiet', 'covey-incoming/layers')).toBe('');
  });
});

describe('a transfer that broke', () => {
  it('goes on where it was cut, within a layer', async () => {
    const { one, two } = nodes;
    const name = await keep(one, 'cut', [text(30 * MB)]);
    // Packed, all of it is 15 MB.
    await cutAfter('one', 10 * MB);
    await expect(two.take('one', [name])).rejects.toMatchObject({ code: 'unavailable' });
    expect(await two.engine.imageId(name)).toBeUndefined();
    await cleanup.run();
    const rest = await two.take('one', [name]);
    expect(rest.bytes / MB).toBeGreaterThan(5);
    expect(rest.bytes / MB).toBeLessThan(25);
    expect(await look(two, name)).toBe(await look(one, name));
  });
});

describe('nothing is given', () => {
  it('of other names, of what is not there, or to who is no peer', async () => {
    const { two } = nodes;
    const none = `covey-kept/shop:${'0'.repeat(64)}`;
    await expect(two.take('one', [none])).rejects.toMatchObject({
      code: 'not-found',
      message: `one: Image ${none} does not exist on the sending node.`,
    });
    await expect(two.take('one', ['covey-test/shop:latest'])).rejects.toMatchObject({ code: 'invalid' });
    await expect(two.take('nobody', [none])).rejects.toMatchObject({ code: 'not-found' });
    const { signal } = new AbortController();
    const asOperator = transfersOf(two, operator).take('one', [none], { signal, report: () => undefined });
    await expect(asOperator).rejects.toMatchObject({
      code: 'denied',
      message: 'one: someone (operator) is not allowed to fetch images.',
    });
  });

  it('to who gives up', async () => {
    const { one, two } = nodes;
    const name = await keep(one, 'given-up', [text(MB)]);
    const signal = AbortSignal.abort(new CoveyError('cancelled', 'The lock was lost'));
    await expect(two.take('one', [name], { signal })).rejects.toThrow('The lock was lost');
  });
});
