import { expect, test } from 'vitest';
import {
  isInFocus,
  isNameOf,
  isOutsideRequest,
  locate,
  locateName,
  nameInView,
  noFocus,
  qualifiedName,
} from '../../../../src/core/names/locate.ts';
import {
  ClusterName,
  manifestName,
  QualifiedNamespace,
  ResourceName,
} from '../../../../src/core/names/names.ts';

const staging = ClusterName.parse('staging');

test.each([
  ['production:media', noFocus, 'production', false],
  ['production:media', { focus: staging }, 'production', false],
  ['media', { focus: staging }, 'staging', true],
  ['media', noFocus, undefined, true],
])('%s in the view %o is in cluster %s', (namespace, view, cluster, isOwn) => {
  expect(locate(view, { namespace })).toEqual({ cluster, namespace: 'media' });
  expect(isInFocus(view, { namespace })).toBe(isOwn);
});

test.each([
  ['production:media/app', { focus: staging }, 'production:media/app', 'production:media/app'],
  ['staging:media/app', { focus: staging }, 'staging:media/app', 'media/app'],
  ['media/app', { focus: staging }, 'staging:media/app', 'media/app'],
  ['media/app', noFocus, 'media/app', 'media/app'],
])('the name %s in the view %o is stored as %s', (text, view, stored, inView) => {
  const located = locateName(view, text);
  expect([located.name, qualifiedName(located), nameInView(view, located)]).toEqual([
    'media/app',
    stored,
    inView,
  ]);
});

test('a command that is limited to one cluster leaves out only the others', () => {
  const objects = [{ namespace: 'staging:media' }, { namespace: 'production:media' }];
  expect(objects.map((each) => isOutsideRequest({ only: staging }, each))).toEqual([false, true]);
  expect(objects.map((each) => isOutsideRequest({}, each))).toEqual([false, false]);
});

test('a name may leave out the cluster, but not name another', () => {
  const names = ['media/app', 'staging:media/app', 'production:media/app'];
  expect(names.map((name) => isNameOf(name, 'staging:media/app'))).toEqual([true, true, false]);
});

test('an object in another cluster gets no name for a manifest', () => {
  const named = (namespace: string) => () =>
    manifestName({ namespace: QualifiedNamespace.parse(namespace), name: ResourceName.parse('app') });
  expect(named('media')()).toEqual({ namespace: 'media', name: 'app' });
  expect(named('production:media')).toThrow('can only contain lowercase letters');
});
