import { expect, test } from 'vitest';
import type { Namespace, ResourceName, VaultPath } from '../../../../../../src/core/names/names.ts';
import { manifests, snapshotOf } from '../repository.ts';

/* An ExternalSecret that has one database user gets two that take turns, with every other byte kept. */

const file = 'kubernetes/apps/home/linkding/app/externalsecret.yaml';

function externalSecret(template: string, more = ''): string {
  return `apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: linkding
spec: # as the others
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault-database
  target:
    name: linkding-secret
${template}  data:
    - secretKey: username
      remoteRef:
        key: static-creds/linkding
        property: username
    - secretKey: password # never the superuser's
      remoteRef:
        key: static-creds/linkding
        property: password
${more}`;
}

async function convertToUserPair(text: string): Promise<string> {
  const plan = await manifests().convertToUserPair(snapshotOf({ [file]: text }), {
    target: { namespace: 'home' as Namespace, name: 'linkding' as ResourceName },
    path: 'home/linkding' as VaultPath,
    role: 'linkding',
    users: [
      { key: 'a', role: 'linkding-a', name: 'linkding_a' },
      { key: 'b', role: 'linkding-b', name: 'linkding_b' },
    ],
  });
  const [changed] = plan.files;
  return changed !== undefined && 'text' in changed ? changed.text : '';
}

test('replaces each use of the login in the template with a switch', async () => {
  const template = `    template:
      data:
        # Both in one.
        DATABASE_URL: "postgres://{{ .username }}:{{ .password | urlquery }}@db/linkding"
        OTHER: fixed
`;
  expect(await convertToUserPair(externalSecret(template))).toMatchInlineSnapshot(`
    "apiVersion: external-secrets.io/v1
    kind: ExternalSecret
    metadata:
      name: linkding
    spec: # as the others
      secretStoreRef:
        kind: ClusterSecretStore
        name: vault-database
      target:
        name: linkding-secret
        template:
          data:
            # Both in one.
            DATABASE_URL: 'postgres://{{ if eq .active "a" }}linkding_a{{ else }}linkding_b{{ end }}:{{ if eq .active "a" }}{{ .a | urlquery }}{{ else }}{{ .b | urlquery }}{{ end }}@db/linkding'
            OTHER: fixed
      data:
        - secretKey: a
          remoteRef:
            key: static-creds/linkding-a
            property: password
        - secretKey: b
          remoteRef:
            key: static-creds/linkding-b
            property: password
        - secretKey: active
          remoteRef:
            key: home/linkding
            metadataPolicy: Fetch
            property: active
          sourceRef:
            storeRef:
              kind: ClusterSecretStore
              name: vault
    "
  `);
});

test('adds a template if there is none, so that the Secret keeps the same keys', async () => {
  expect(await convertToUserPair(externalSecret(''))).toMatchInlineSnapshot(`
    "apiVersion: external-secrets.io/v1
    kind: ExternalSecret
    metadata:
      name: linkding
    spec: # as the others
      secretStoreRef:
        kind: ClusterSecretStore
        name: vault-database
      target:
        name: linkding-secret
        template:
          data:
            username: '{{ if eq .active "a" }}linkding_a{{ else }}linkding_b{{ end }}'
            password: '{{ if eq .active "a" }}{{ .a }}{{ else }}{{ .b }}{{ end }}'
      data:
        - secretKey: a
          remoteRef:
            key: static-creds/linkding-a
            property: password
        - secretKey: b
          remoteRef:
            key: static-creds/linkding-b
            property: password
        - secretKey: active
          remoteRef:
            key: home/linkding
            metadataPolicy: Fetch
            property: active
          sourceRef:
            storeRef:
              kind: ClusterSecretStore
              name: vault
    "
  `);
});

test.each([
  ['does more than to name it', `    template: { data: { x: '{{ if .password }}y{{ end }}' } }\n`, ''],
  ['adds to what is read', `    template:\n      mergePolicy: Merge\n      data:\n        x: y\n`, ''],
  ['leaves room for more', '', `  dataFrom:\n    - extract:\n        key: static-creds/other\n`],
])('requires a manual edit if the template %s', async (_what, template, more) => {
  await expect(convertToUserPair(externalSecret(template, more))).rejects.toMatchObject({
    code: 'manifest-not-editable',
  });
});
