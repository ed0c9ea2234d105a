import { describe, expect, test } from 'vitest';
import type { KeyName, Namespace, ResourceName, VaultPath } from '../../../../../../src/core/names/names.ts';
import type { ManifestChange } from '../../../../../../src/repository/manifests.ts';
import { manifests, snapshotOf } from '../repository.ts';

/* What a Secret and a Cluster lack, so that CloudNativePG sets a password: added, with every other byte kept. */

const folder = 'kubernetes/apps/home/paperless/app';
const namespace = 'home' as Namespace;

function externalSecret(target: string, reads = byName, metadata = ''): string {
  return `---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: paperless
${metadata}spec: # as the others
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
${target}${reads}`;
}

const byName = `  data:
    - secretKey: DBPASS
      remoteRef:
        key: home/paperless
        property: db-password
`;
const whole = `  dataFrom:
    - extract:
        key: home/paperless
`;

function cluster(spec: string): string {
  return `apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: paperless
spec:
  instances: 1
${spec}  storage:
    size: 5Gi
`;
}

async function adopt(secret: string, database?: string): Promise<ManifestChange> {
  const files = {
    [`${folder}/externalsecret.yaml`]: secret,
    ...(database === undefined ? {} : { [`${folder}/cluster.yaml`]: database }),
  };
  const target = { namespace, name: 'paperless' as ResourceName };
  const path = 'home/paperless' as VaultPath;
  return manifests().adoptPassword(snapshotOf(files), {
    target,
    path,
    key: 'db-password' as KeyName,
    existing: new Map([[path, ['db-password' as KeyName]]]),
    user: 'paperless',
    label: 'cnpg.io/reload',
    cluster: database === undefined ? undefined : target,
  });
}

/** The added lines, and one line for each removed line. */
function changed(plan: ManifestChange, file: string, before: string): string {
  const found = plan.files.find(({ path }) => path === `${folder}/${file}`);
  const after = found !== undefined && 'text' in found ? found.text.split('\n') : before.split('\n');
  const old = before.split('\n');
  const gone = old.filter((line) => !after.includes(line)).map((line) => `- ${line}`);
  return [...gone, ...after.filter((line) => !old.includes(line))].join('\n');
}

const label = `      metadata:
        labels:
          cnpg.io/reload: "true"`;
const copied = `      mergePolicy: Merge
      data:
        username: paperless
        password: "{{ .DBPASS }}"`;

describe('adds the missing fields to a Secret', () => {
  test.each([
    ['without a template', externalSecret(''), `  target:\n    template:\n${copied}\n${label}`],
    [
      'without a template, with labels of its own that were copied so far',
      externalSecret('  target:\n    name: x\n', byName, '  labels:\n    mine: "1"\n'),
      `    template:\n${label.replace('cnpg', 'mine: "1"\n          cnpg')}\n${copied}`,
    ],
    [
      'that takes a whole path',
      externalSecret('', whole),
      `  target:\n    template:\n${copied.replace('.DBPASS', 'index . "db-password"').replace(/"(\{.*\})"/, "'$1'")}\n${label}`,
    ],
    [
      'with an empty metadata, where that stands',
      externalSecret(
        '  target:\n    template:\n      metadata: {}\n      data:\n        A: "{{ .DBPASS }}"\n',
      ),
      `-       metadata: {}\n${label}\n        username: paperless\n        password: "{{ .DBPASS }}"`,
    ],
    [
      'with all but the label',
      externalSecret(
        '  target:\n    template:\n      data:\n        username: "{{ .user }}"\n        password: "{{ .DBPASS | trim }}"\n',
      ),
      label,
    ],
    [
      'with nothing missing',
      externalSecret(
        '  target:\n    template:\n      metadata:\n        labels:\n          cnpg.io/reload: ""\n      data:\n        username: paperless\n        password: "{{.DBPASS}}"\n',
      ),
      '',
    ],
  ])('%s', async (_what, text, lines) => {
    expect(changed(await adopt(text), 'externalsecret.yaml', text)).toBe(lines);
  });
});

const complete = externalSecret(
  `  target:\n    name: paperless-secret\n    template:\n      data:\n        username: paperless\n        password: "{{ .DBPASS }}"\n${label}\n`,
);

describe('declares the user in a Cluster', () => {
  const role = `      - name: paperless
        login: true
        passwordSecret:
          name: paperless-secret`;
  test.each([
    ['as its first', '', `  managed:\n    roles:\n${role}`],
    ['beside others', '  managed:\n    roles:\n      # reads\n      - name: grafana\n', role],
    [
      'that it has without a password',
      '  managed:\n    roles:\n      - name: paperless\n        login: true\n      - name: grafana\n',
      '        passwordSecret:\n          name: paperless-secret',
    ],
    [
      'that it has already',
      '  managed:\n    roles: [{ name: paperless, passwordSecret: { name: paperless-secret } }]\n',
      '',
    ],
  ])('%s', async (_what, spec, lines) => {
    const text = cluster(spec);
    const plan = await adopt(complete, text);
    expect(changed(plan, 'cluster.yaml', text)).toBe(lines);
    expect(plan.files.map(({ path }) => path)).toEqual(lines === '' ? [] : [`${folder}/cluster.yaml`]);
  });
});

test.each([
  [
    'its Secret is for another user',
    complete.replace('username: paperless', 'username: other'),
    'the username in the Secret is “other”, not “paperless”',
  ],
  [
    'its Secret has another password',
    complete.replace('password: "{{ .DBPASS }}"', 'password: "{{ .OTHER }}"'),
    'already uses the key password for another value',
  ],
  [
    'its template is elsewhere',
    externalSecret(
      '  target:\n    template:\n      templateFrom:\n        - configMap:\n            name: x\n            items: []\n',
    ),
    'templateFrom',
  ],
  [
    'it is written in brackets',
    externalSecret('  target: { template: { data: { username: paperless } } }\n'),
    'can’t edit',
  ],
  [
    'a rewrite makes its keys',
    externalSecret(
      '',
      `${whole}      rewrite:\n        - regexp:\n            source: db\n            target: my\n`,
    ),
    'can’t tell which keys',
  ],
])('refuses to guess if %s', async (_what, text, why) => {
  await expect(adopt(text)).rejects.toMatchObject({ problem: expect.stringContaining(why) });
});

test('a role that reads its password from another Secret is left unchanged', async () => {
  const text = cluster(
    '  managed:\n    roles:\n      - name: paperless\n        passwordSecret:\n          name: other\n',
  );
  await expect(adopt(complete, text)).rejects.toMatchObject({
    problem: 'the role paperless already gets its password from the Secret other',
  });
});
