import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { grant, syncPerson } from '../../../../support/harness.ts';
import { entry, file, folder, listing, openReview } from './review.ts';

const edits = fc.record({
  file: fc.constantFrom(file, `${folder}/secret.yaml`, 'kubernetes/apps/media/plex/app/requests.yaml'),
  name: fc.constantFrom('jellyseerr', 'requests'),
  secret: fc.constantFrom('jellyseerr-secret', 'requests-env'),
  store: fc.oneof(
    { arbitrary: fc.constant('vault'), weight: 7 },
    { arbitrary: fc.constant('vault-apps'), weight: 1 },
  ),
  path: fc.constantFrom('media/jellyseerr', 'media/requests', 'media/requests/config', 'home/requests'),
  key: fc.constantFrom('api-key', 'API_KEY', 'token'),
  added: fc.subarray(['session']),
  how: fc.constantFrom('data', 'template'),
  existing: fc.constantFrom([], [], ['session'], ['API_KEY', 'api-key', 'token']),
});

const grants = [grant(9, syncPerson.id, ['propose', 'rotate'], ['media'], ['media/**'])];

test.each(['flux', 'argocd'] as const)(
  'random edits with %s write only what is read and allowed',
  async (deployer) => {
    const property = fc.property(edits, async (edit) => {
      const review = await openReview({ deployer, grants, actor: syncPerson });
      const { harness, manifest } = review;
      const { path, existing } = edit;
      const keys = [edit.key, ...edit.added];
      const seeded = Object.fromEntries(existing.map((key) => [key, 'theirs']));
      if (existing.length > 0) review.seed(path, seeded);
      const template = {
        data: Object.fromEntries(keys.map((key, at) => [`ENV_${at}`, `{{ index . "${key}" }}`])),
      };
      manifest.metadata.name = edit.name;
      manifest.spec = {
        secretStoreRef: { kind: 'ClusterSecretStore', name: edit.store },
        ...(edit.how === 'data'
          ? { target: { name: edit.secret }, data: keys.map((key) => entry(path, key)) }
          : { target: { name: edit.secret, template }, dataFrom: [{ extract: { key: path } }] }),
      };
      review.push({
        [file]: undefined,
        [edit.file]: stringify(manifest),
        [edit.file.replace(/[^/]+$/, 'kustomization.yaml')]: listing(edit.file.split('/').at(-1)),
      });
      await review.merge();
      const generate = review.card().actions?.find(({ label }) => label.startsWith('Generate'));
      if (generate !== undefined) {
        expect(review.written()).toEqual({});
        harness.replies.clear();
        await harness.ask(generate.command, syncPerson);
        await review.settle();
      }
      await harness.operations.close();
      const isAllowed = edit.store === 'vault' && path.startsWith('media/');
      const missing = keys.filter((key) => !existing.includes(key));
      const values = {
        ...seeded,
        ...Object.fromEntries(missing.map((key) => [key, expect.stringMatching(/^\w{32,}$/)])),
      };
      expect(review.written()).toEqual(isAllowed && missing.length > 0 ? { [path]: values } : {});
      expect(review.card().state).toBe(isAllowed ? 'success' : 'warning');
    });
    await fc.assert(property, { numRuns: 25, endOnFailure: true });
  },
);
