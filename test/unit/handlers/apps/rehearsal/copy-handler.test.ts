import { expect, it } from 'vitest';
import { rehearseReleaseHandler } from '../../../../../src/handlers/apps/rehearsal/copy-handler.ts';
import type { CopySource } from '../../../../../src/handlers/containers/index.ts';
import { fakeContext } from '../../../../support/context.ts';

/** Returns the hint for a failed rehearsal of an upload. */
async function failureHintOf(upload: object): Promise<string> {
  let hint = '';
  const runCopy = async ({ hints }: CopySource) => {
    hint = hints.response;
    return {};
  };
  const settings = { source: { kind: 'upload', commit: 'a'.repeat(40), ...upload } };
  const record = JSON.stringify({
    repo_url: 'covey://apps/photos',
    branch: 'covey-up',
    master: 'n1',
    settings,
  });
  const copy = {
    record,
    snapshots: {},
    newVolumes: [],
    baseline: { serving: [], databases: {} },
    awaitedServices: [],
    holdExtensionMs: 0,
  };
  const deps = { ...fakeContext({ node: 'n1', memory: { nodes: () => [] } }), runCopy, holdMs: 1 };
  const request = { app: 'photos', copy: JSON.stringify(copy) };
  await Array.fromAsync(rehearseReleaseHandler(deps)(request, { signal: new AbortController().signal }));
  return hint;
}

it("a failed rehearsal of the user's own project names the key that allows a host", async () => {
  expect(await failureHintOf({})).toContain('`x-covey.rehearsal.allow-hosts`');
});

it('a failed rehearsal of a template names a command, because the user has no compose file', async () => {
  const hint = await failureHintOf({ template: { catalog: 'lab', name: 'album', commit: 'b'.repeat(40) } });
  expect(hint).toContain('`covey up catalog:lab/album --name photos --no-rehearse`');
  expect(hint).not.toContain('x-covey');
});
