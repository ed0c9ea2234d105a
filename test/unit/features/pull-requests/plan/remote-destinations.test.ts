import { expect, test } from 'vitest';
import { possibleClusters } from '../../../../../src/features/pull-requests/plan/remote-destinations.ts';

/** A cluster with these ExternalSecrets. Without a list, its cache isn't filled. */
function cluster(name: string, secrets?: string[]) {
  return {
    name,
    view: {
      cluster: { server: `https://${name}.example.org`, health: () => ({ ready: secrets !== undefined }) },
      secretSync: { secretOwners: (_: string, wanted: string) => secrets?.filter((each) => each === wanted) },
    },
  };
}

const clusters = [cluster('dev', ['web']), cluster('staging', ['web', 'shop']), cluster('edge')];

test.each([
  [{ server: 'https://STAGING.example.org:443/' }, ['web'], ['staging']],
  [{ name: 'dev' }, ['web'], ['dev']],
  [{ server: 'https://10.0.0.1' }, ['web', 'shop'], ['staging', 'edge']],
  [{ name: 'other' }, ['mail'], ['edge']],
  [{ name: 'other' }, [], ['dev', 'staging', 'edge']],
])('the destination %j with the ExternalSecrets %j may be %j', (destination, names, expected) => {
  const externalSecrets = names.map((name) => ({ namespace: 'apps', name }));
  expect(possibleClusters({ ...destination, externalSecrets } as never, clusters as never)).toEqual(expected);
});
