import { expect, test } from 'vitest';
import { parseAccessData } from '../../../../src/access/authenticate.ts';
import { callAs, guardedCluster, limits, ownApp } from '../../../support/tenants.ts';

const uploader = parseAccessData({
  users: { agency: JSON.stringify({ role: 'tenant', limits: { ...limits, repositories: ['covey:*'] } }) },
  tokens: {},
});
const image = (app: string, node: string) => ({ start: { app, node } });

test('a tenant who may upload can send an image for a new app', async () => {
  const peer = guardedCluster();
  await callAs('agency', peer, 'ImportImage', image('notes', 'n1'), uploader);
  expect(peer.called).toHaveLength(1);
});

test.each([
  ['without the permission to upload', image('notes', 'n1'), {}, undefined, 'may not upload'],
  ['to a node that is not allowed', image('notes', 'n3'), {}, uploader, 'may not use the node n3'],
  ['to such a node for an existing app', image(ownApp, 'n3'), {}, undefined, 'may not use the node n3'],
  ['at the app limit', image('notes', 'n1'), { more: 1 }, uploader, 'has reached the app limit'],
  [
    'for the name of an app that another tenant has destroyed',
    image('notes', 'n1'),
    { keys: { 'covey/left/notes': 'rival' } },
    uploader,
    'is already taken',
  ],
])('a tenant cannot send an image %s', async (_, request, world, access, message) => {
  const peer = guardedCluster({}, world);
  await expect(callAs('agency', peer, 'ImportImage', request, access)).rejects.toThrow(message);
  expect(peer.called).toEqual([]);
});
