import { expect, test } from 'vitest';
import { manifest, startCluster } from '../cluster.ts';
import { annotating, deployment, namesFound, ownedBy, podUsing } from './objects.ts';

const reflector = 'reflector.v1.k8s.emberstack.com/reflection';
const [source, worker] = ['Secret media/jellyfin', 'Deployment spoke/worker'];

test.each([
  [{ [`${reflector}-allowed`]: 'true', [`${reflector}-auto-namespaces`]: 'a-.*, spoke' }, [source, worker]],
  [{ [`${reflector}-allowed`]: 'True' }, [source]],
  [{ [`${reflector}-allowed`]: 'false', [`${reflector}-auto-namespaces`]: 'spoke' }, []],
  [{ 'replicator.v1.mittwald.de/replicate-to': 'spoke' }, [source, worker]],
  [{ 'replicator.v1.mittwald.de/replicate-to-matching': 'team=a' }, [source]],
  [{ 'replicator.v1.mittwald.de/replication-allowed': 'true' }, [source]],
  [{ 'kubed.appscode.com/sync': '' }, [source]],
  [{ 'reloader.stakater.com/match': 'true' }, []],
])('a Secret with the annotations %j has the other holders %j', async (annotations, expected) => {
  const objects = [
    manifest('media/jellyfin', annotating(annotations)),
    deployment('spoke/worker', podUsing('jellyfin')),
    deployment('spoke/other-key', podUsing('jellyfin', 'url')),
    deployment('unlisted/worker', podUsing('jellyfin')),
  ];
  expect(await namesFound(await startCluster({ objects }))).toEqual(expected);
});

test('finds the Flagger primary that uses a changed key', async () => {
  const metadata = ownedBy('flagger.app/v1beta1', 'Canary', 'front');
  const objects = [
    manifest('media/jellyfin'),
    deployment('media/front-primary', podUsing('jellyfin-primary'), { metadata }),
    deployment('media/other-key-primary', podUsing('jellyfin-primary', 'url'), { metadata }),
    deployment('media/database-primary', podUsing('jellyfin-primary')),
  ];
  expect(await namesFound(await startCluster({ objects }))).toEqual(['Deployment media/front-primary']);
});
