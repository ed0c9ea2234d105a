import { expect, test, vi } from 'vitest';
import { lowerCase } from '../../../../src/core/names/names.ts';
import { workloadKinds } from '../../../../src/core/ports/workloads.ts';
import { narrowByName } from '../../../../src/engine/permissions/name-candidates.ts';
import { everySpelling, secretFirst, spellNames } from '../../../../src/engine/permissions/secret-names.ts';
import { nameableOf, secretsVisibleTo } from '../../../../src/engine/permissions/visible-secrets.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { admin } from '../../../support/harness.ts';

const spellings = [...everySpelling.flat(), 'namespace'];

/** Each kind of workload uses the Secret `app-env` in `namespace`. */
function usersIn(namespace: string) {
  const users = workloadKinds.map((kind) => workload(`media/${lowerCase(kind)}-user`, { kind, namespace }));
  const isUser = (wanted) =>
    users.some((each) => Object.keys(wanted).every((key) => each[key] === wanted[key]));
  return {
    workloadsUsing: () => users,
    secretsNamedBy: vi.fn((wanted) => (isUser(wanted) ? ['app-env'] : [])),
  };
}

const app = externalSecret('media/app', ['Teams/Shop#token', 'shared/bus'], { targetSecret: 'app-env' });

const neighbours = Array.from({ length: 50 }, (_, at) => externalSecret(`media/n-${at}`, [`media/n-${at}`]));

test.each(['media', 'staging:media'])('keeps a secret in %s under each of its names', (namespace) => {
  const [secret, workloads] = [{ ...app, namespace }, usersIn(namespace)];
  const names = spellNames(nameableOf({ workloads, mount: 'kv' }, secret), spellings);
  const missed = names.filter(
    ({ text }) => !narrowByName(workloads, [secret], lowerCase(text), spellings).includes(secret),
  );
  expect(missed).toEqual([]);
});

test.each([
  { staticRoles: [{ mount: 'database', name: 'app' }] },
  { unsupportedReads: [{ path: 'database/static creds' }] },
])('keeps a secret with %o, which a scope can name too', (more) => {
  const secret = { ...app, ...more };
  expect(narrowByName(usersIn('media'), [secret], 'database/static-creds/app', spellings)).toEqual([secret]);
});

test('rules out the rest of a namespace with one lookup for each kind of workload', () => {
  const workloads = usersIn('media');
  expect(narrowByName(workloads, [app, ...neighbours], 'media/cronjob-user', spellings)).toEqual([app]);
  expect(workloads.secretsNamedBy).toHaveBeenCalledTimes(workloadKinds.length);
});

test('reads the paths of a list only once', () => {
  const other = externalSecret('home/other', ['home/other']);
  const all = [app, other];
  narrowByName(usersIn('media'), all, 'media/app', spellings);
  const reads = vi.spyOn(other, 'reads', 'get');
  narrowByName(usersIn('media'), all, 'shared/bus', spellings);
  expect(reads).not.toHaveBeenCalled();
});

test('doesn’t need the cache of workloads for spellings without them', () => {
  const workloads = usersIn('media');
  narrowByName(workloads, neighbours, 'media/app-env', secretFirst.flat());
  expect(workloads.secretsNamedBy).not.toHaveBeenCalled();
});

test.each([
  [true, [app]],
  [false, []],
])('only the candidates are checked for permission, which is %s', (isAllowed, expected) => {
  const allows = vi.fn((_actor, _permission, { path }) => isAllowed && !path.startsWith('media/'));
  const secrets = secretsVisibleTo({
    actor: admin,
    secretSync: { externalSecrets: () => [app, ...neighbours] },
    workloads: usersIn('media'),
    permissions: { allows },
    mount: 'kv',
  });
  expect(secrets.candidatesFor('media/app', spellings)).toEqual(expected);
  expect(allows.mock.calls.length).toBeLessThanOrEqual(app.reads.length);
});
