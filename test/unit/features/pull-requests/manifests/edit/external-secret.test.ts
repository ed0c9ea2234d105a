import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import type { KeyName, Namespace } from '../../../../../../src/core/names/names.ts';
import type { KeyChange } from '../../../../../../src/repository/manifests.ts';
import { apply, folder, jellyfin, manifests, requestFor, snapshotOf, textIn } from '../repository.ts';

const file = `${folder}/externalsecret.yaml`;
const head = `---
# ours
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: jellyfin
spec:
  secretStoreRef: {kind: ClusterSecretStore, name: vault}
`;

const byData = `${head}  data:
    # for the API
    - secretKey: api-key # as the chart wants it
      remoteRef:
        key: kv/media/jellyfin
        property: api-key
    # a tail
  target:
    name: jellyfin-secret
`;

const byExtract = `${head}  target:
    name: jellyfin-secret
    template:
      data:
        API_KEY: '{{ .API_KEY }}'
        URL: "https://{{ .USER }}:{{ .PASSWORD }}@host" # both
  dataFrom:
  - extract:
      key: media/jellyfin
`;

const change = (...keys: readonly string[]): KeyChange => requestFor(...keys);
const added = (text: string, ...keys: readonly string[]) =>
  manifests().addKeys(snapshotOf({ [file]: text }), change(...keys));
const removed = (text: string, ...keys: readonly string[]) =>
  manifests().removeKeys(snapshotOf({ [file]: text }), change(...keys));

describe('adding a key to an ExternalSecret', () => {
  test('with data, appends an entry, and writes the remote key like the others', async () => {
    const text = textIn(await added(byData, 'db-password', 'token'), file);
    await expect(text).toMatchFileSnapshot('goldens/added-to-data.yaml');
  });

  test('changes nothing if it already reads the key under any name, because only the value is missing', async () => {
    const text = `${head}  data:
    - secretKey: SMTP_PASSWORD
      remoteRef:
        key: media/jellyfin
        property: smtp
`;
    expect(await added(text, 'smtp')).toMatchObject({ files: [], notes: [] });
  });

  test('with data, spells out defaults where other entries do', async () => {
    const spelled = byData.replace(
      'property: api-key\n',
      'property: api-key\n        conversionStrategy: Default\n',
    );
    const [, entry] = parse(textIn(await added(spelled, 'token'), file)).spec.data;
    expect(entry.remoteRef).toMatchObject({ conversionStrategy: 'Default', metadataPolicy: 'None' });
  });

  test('with extract and a template, adds a line to the template', async () => {
    const text = textIn(await added(byExtract, 'PORT', 'db-password'), file);
    await expect(text).toMatchFileSnapshot('goldens/added-to-template.yaml');
  });

  test('with extract and a template, notes what the Secret holds while the value is missing', async () => {
    const notesFor = async (key: string): Promise<readonly string[]> => {
      const { keys: names, ...rest } = change(key);
      const keys = names.map((each) => ({ ...each, isValuePending: true }));
      return (await manifests().addKeys(snapshotOf({ [file]: byExtract }), { ...rest, keys })).notes;
    };
    expect(await notesFor('db-password')).toEqual([
      'After this change is deployed, db-password will be empty in the Secret until someone enters its value.',
    ]);
    // External Secrets renders nothing at all if a template refers to a missing field.
    expect(await notesFor('PORT')).toEqual([]);
  });

  test('with extract and no template, changes nothing and says why', async () => {
    const text = `${head}  dataFrom:\n    - extract:\n        key: kv/data/media/jellyfin\n`;
    const plan = await added(text, 'token');
    expect(plan).toMatchObject({
      files: [],
      notes: [`${file} doesn’t need to change, because dataFrom.extract already syncs token.`],
      object: { kind: 'ExternalSecret', path: file, secret: 'jellyfin' },
    });
  });

  test('adds data for a path that it does not read yet', async () => {
    const text = `${head}  dataFrom:\n    - extract:\n        key: other/path\n`;
    const { spec } = parse(textIn(await added(text, 'token'), file));
    expect(spec.data).toEqual([
      {
        secretKey: 'token',
        remoteRef: { key: 'media/jellyfin', property: 'token' },
      },
    ]);
  });

  test('with data and a template, changes both', async () => {
    const text = byData.replace(
      'target:\n',
      `target:\n    template:\n      data:\n        KEY: '{{ index . "api-key" }}'\n`,
    );
    const { spec } = parse(textIn(await added(text, 'token'), file));
    expect(spec.target.template.data).toEqual({ KEY: '{{ index . "api-key" }}', token: '{{ .token }}' });
    expect(spec.data[1].secretKey).toBe('token');
  });

  test('leaves other documents of the file alone', async () => {
    const text = `# header\nkind: ConfigMap\nmetadata: {name: a}\n${byData}---\nkind: Other # x\n`;
    const after = textIn(await added(text, 'token'), file);
    expect(after.startsWith(`# header\nkind: ConfigMap\nmetadata: {name: a}\n${head}`)).toBe(true);
    expect(after.endsWith('    name: jellyfin-secret\n---\nkind: Other # x\n')).toBe(true);
    expect(parseAllDocuments(after)[1]?.toJS().spec.data).toHaveLength(2);
  });

  test('quotes names that YAML would not read as text', async () => {
    expect(textIn(await added(byExtract, 'no', '0123'), file)).toContain(
      `        "no": '{{ .no }}'\n        "0123": '{{ index . "0123" }}'\n`,
    );
  });

  test('changes nothing if the key exists', async () => {
    expect((await added(byData, 'api-key')).files).toEqual([]);
    expect((await added(byExtract, 'API_KEY')).files).toEqual([]);
  });

  test.each([
    [
      'a key that another property has',
      byData.replace('property: api-key', 'property: other'),
      'api-key',
      'manifest-exists',
    ],
    ['a template line that another property has', byExtract, 'URL', 'manifest-exists'],
    [
      'an anchored list in brackets',
      `${head}  data: &all [{secretKey: a, remoteRef: {key: kv/media/jellyfin, property: a}}]\n`,
      'b',
      'manifest-not-editable',
    ],
    ['a list with an anchor', byData.replace('  data:', '  data: &all'), 'b', 'manifest-not-editable'],
    [
      'a template from templateFrom',
      byExtract.replace(/      data:\n.*\n.*\n/, '      templateFrom: []\n'),
      'b',
      'manifest-not-editable',
    ],
    ['a missing ExternalSecret', 'kind: ConfigMap\n', 'b', 'manifest-missing'],
    ['an ExternalSecret that exists twice', `${byData}${byData}`, 'b', 'manifest-not-editable'],
  ])('refuses %s', async (_, text, key, code) => {
    await expect(added(text, key)).rejects.toMatchObject({ code });
  });
});

test('an added entry names the same store as others of its path', async () => {
  const text = byData.replace(
    '        property: api-key\n',
    '        property: api-key\n      sourceRef: {storeRef: {kind: ClusterSecretStore, name: vault}}\n',
  );
  const [, entry] = parse(textIn(await added(text, 'token'), file)).spec.data;
  expect(entry.sourceRef).toEqual({ storeRef: { kind: 'ClusterSecretStore', name: 'vault' } });
});

test('adds a note if others depend on a value that is entered after the merge', async () => {
  const [pending] = change('token').keys.map((each) => ({ ...each, isValuePending: true }));
  const snapshot = snapshotOf({ [file]: byData }, { holdsUp: ['flux-system/apps', 'media/web'] });
  const plan = (keys: KeyChange['keys']) => manifests().addKeys(snapshot, { ...change(), keys });
  expect((await plan(change('token').keys)).notes).toEqual([]);
  expect((await plan([pending ?? expect.fail()])).notes).toEqual([
    'Be ready to enter token as soon as this is merged. While a value is missing, Flux can’t apply changes to flux-system/apps, media/web.',
  ]);
});

describe('an ExternalSecret that rewrites key names', () => {
  const renaming = (rewrite: string): string =>
    byExtract.replace(
      '  - extract:\n      key: media/jellyfin\n',
      () => `  - extract:\n      key: media/jellyfin\n    rewrite: ${rewrite}\n`,
    );
  const prefixed = renaming('[{regexp: {source: "(.*)", target: "app_$1"}}]').replaceAll('{{ .', '{{ .app_');

  test('gets a line with the new name, which removal undoes exactly', async () => {
    const text = textIn(await added(prefixed, 'TOKEN', 'db-password'), file);
    expect(text).toContain(
      "        TOKEN: '{{ .app_TOKEN }}'\n        db-password: '{{ index . \"app_db-password\" }}'\n",
    );
    expect(textIn(await removed(text, 'TOKEN', 'db-password'), file)).toBe(prefixed);
  });

  test.each([
    ['transform', '[{transform: {template: "{{ .value }}"}}]', 'it has a rewrite rule (transform)'],
    ['merge', '[{merge: {}}]', 'it has a rewrite rule (merge)'],
    [
      'a pattern that gives all the same name',
      '[{regexp: {source: ".+", target: x}}]',
      'already has a key named “x”',
    ],
    ['a pattern that makes no key', '[{regexp: {source: "T", target: "/"}}]', 'to an invalid Secret key'],
    ['a pattern that doesn’t compile', '[{regexp: {source: "(", target: ""}}]', 'to an invalid Secret key'],
  ])('is left alone for %s', async (_, rewrite, wrong) => {
    const existing = new Map([['media/jellyfin', ['API_KEY' as KeyName]]]);
    const adding = manifests().addKeys(snapshotOf({ [file]: renaming(rewrite) }), {
      ...change('TOKEN'),
      existing,
    });
    await expect(adding).rejects.toMatchObject({
      code: 'manifest-not-editable',
      problem: expect.stringContaining(wrong),
    });
  });

  test('is read as it would be after Flux substitutes variables', async () => {
    const add = (target: string) =>
      manifests().addKeys(
        snapshotOf(
          { [file]: renaming(`[{regexp: {source: "(.*)", target: "${target}"}}]`) },
          { substitute: {} },
        ),
        change('TOKEN'),
      );
    expect(textIn(await add('a_$${1}'), file)).toContain('{{ .a_TOKEN }}');
    await expect(add('${APP}_$1')).rejects.toMatchObject({ problem: expect.stringContaining('a variable') });
  });
});

test('a key is not added or removed if another path of the ExternalSecret provides the same name', async () => {
  const two = `${byExtract}  - extract:\n      key: shared/smtp\n`;
  const request = {
    ...change('PASSWORD'),
    existing: new Map([['shared/smtp', ['PASSWORD' as KeyName]]]),
  };
  const wrong = 'it already has a key named “PASSWORD”, which would conflict with the new key';
  await expect(manifests().addKeys(snapshotOf({ [file]: two }), request)).rejects.toMatchObject({
    problem: expect.stringContaining(wrong),
  });
  await expect(manifests().removeKeys(snapshotOf({ [file]: two }), request)).rejects.toMatchObject({
    problem: expect.stringContaining(wrong),
  });
});

describe('removing a key from an ExternalSecret', () => {
  test('restores the exact text from before it was added', async () => {
    for (const text of [byData, byExtract, byData.replaceAll('\n', '\r\n'), byExtract.trimEnd()]) {
      const after = textIn(await added(text, 'db-password', 'TOKEN'), file);
      expect(textIn(await removed(after, 'TOKEN', 'db-password'), file)).toBe(text);
    }
  });

  test('keeps other keys and their comments', async () => {
    const after = textIn(await added(byData, 'token'), file);
    const text = textIn(await removed(after, 'api-key'), file);
    expect(text).toContain('    # for the API\n    - secretKey: token\n');
    expect(text).not.toContain('api-key');
  });

  test.each([
    ['a property that a template combines with others', byExtract, 'PASSWORD', 'manifest-not-editable'],
    ['the last property', byData, 'api-key', 'manifest-refused'],
    [
      'the last line of the template',
      byExtract.replace(/        URL.*\n/, ''),
      'API_KEY',
      'manifest-refused',
    ],
  ])('refuses %s', async (_, text, key, code) => {
    await expect(removed(text, key)).rejects.toMatchObject({ code });
  });

  test('changes nothing and says so if nothing refers to the key', async () => {
    expect(await removed(byData, 'other')).toMatchObject({
      files: [],
      notes: [`${file} doesn’t refer to other.`],
    });
  });
});

describe('removing a whole object', () => {
  const name = { kind: 'ExternalSecret', target: jellyfin } as const;
  const listing = `${folder}/kustomization.yaml`;
  const whole = {
    [file]: byData,
    [`${folder}/helmrelease.yaml`]:
      'kind: HelmRelease\napiVersion: v2\nmetadata: {name: a}\nspec: {envFrom: jellyfin-secret}\n',
    [listing]: 'resources:\n  - ./externalsecret.yaml # secrets\n  - ./helmrelease.yaml\n',
  };

  test('removes its file and its entry, and notes remaining references to its Secret', async () => {
    const plan = await manifests().remove(snapshotOf(whole), name);
    expect(plan.files).toEqual([
      { path: file, remove: true },
      { path: listing, text: 'resources:\n  - ./helmrelease.yaml\n' },
    ]);
    expect(plan.notes).toEqual([
      {
        beforeMerge: `${folder}/helmrelease.yaml still refers to the Secret jellyfin-secret. Remove that reference.`,
      },
    ]);
    expect(plan.object).toMatchObject({ path: file, secret: 'jellyfin-secret' });
  });

  test('removes only its document from a file with others', async () => {
    const config = 'kind: ConfigMap\napiVersion: v1\nmetadata: {name: a}\n';
    for (const [text, rest] of [
      [`${config}${byData}`, config],
      [`${byData}---\n${config}`, `---\n${config}`],
      [`---\n${config}${byData}---\n# last\n${config}`, `---\n${config}---\n# last\n${config}`],
    ] as const) {
      const plan = await manifests().remove(snapshotOf({ ...whole, [file]: text }), name);
      expect(plan.files).toEqual([{ path: file, text: rest }]);
    }
  });

  test('never removes a namesake in another namespace that a parent kustomization sets', async () => {
    const home = 'kubernetes/apps/home';
    const files = {
      [`${home}/kustomization.yaml`]: 'namespace: home\nresources: [./jellyfin/app]\n',
      [`${home}/jellyfin/app/kustomization.yaml`]: 'resources:\n  - ./externalsecret.yaml\n  - ./a.yaml\n',
      [`${home}/jellyfin/app/externalsecret.yaml`]: byData,
      'kubernetes/apps/media/kustomization.yaml': 'namespace: media\nresources: []\n',
    };
    const snapshot = snapshotOf(files, { path: './kubernetes/apps' });
    await expect(manifests().remove(snapshot, name)).rejects.toMatchObject({ code: 'manifest-missing' });
    const inHome = { ...name, target: { ...jellyfin, namespace: 'home' as Namespace } };
    expect((await manifests().remove(snapshot, inHome)).object.path).toBe(
      `${home}/jellyfin/app/externalsecret.yaml`,
    );
  });

  test.each([
    [
      'another kustomization, such as that of another cluster',
      'clusters/two/kustomization.yaml',
      `resources: [../../${file}]\n`,
    ],
    ['a patch of its own', listing, `${whole[listing]}patches:\n  - path: externalsecret.yaml\n`],
  ])('is refused if %s names its file', async (_, path, text) => {
    await expect(manifests().remove(snapshotOf({ ...whole, [path]: text }), name)).rejects.toMatchObject({
      code: 'manifest-not-editable',
      problem: expect.stringContaining(
        `${path} would still refer to the removed file and would fail to build`,
      ),
    });
  });

  test('is refused if Flux needs its Secret', async () => {
    const snapshot = { ...snapshotOf(whole), neededBy: async () => ['GitRepository flux-system/home-ops'] };
    await expect(manifests().remove(snapshot, name)).rejects.toMatchObject({
      code: 'manifest-refused',
      problem: 'this Secret is required by GitRepository flux-system/home-ops',
    });
  });

  test('is refused if its file creates objects in several namespaces', async () => {
    const files = {
      'kubernetes/apps/shared/kustomization.yaml': 'resources:\n  - ./externalsecret.yaml\n  - ./a.yaml\n',
      'kubernetes/apps/shared/externalsecret.yaml': byData,
      'kubernetes/apps/media/kustomization.yaml': 'namespace: media\nresources: [../shared]\n',
      'kubernetes/apps/home/kustomization.yaml': 'namespace: home\nresources: [../shared]\n',
      'kubernetes/apps/kustomization.yaml': 'resources: [./home, ./media]\n',
    };
    await expect(
      manifests().remove(snapshotOf(files, { path: './kubernetes/apps' }), name),
    ).rejects.toMatchObject({ code: 'manifest-not-editable' });
  });

  test('is refused if Flux would have nothing left to build', async () => {
    const { [file]: only } = whole;
    await expect(
      manifests().remove(
        snapshotOf({ [file]: only, [listing]: 'resources:\n  - ./externalsecret.yaml\n' }),
        name,
      ),
    ).rejects.toMatchObject({ code: 'manifest-not-editable' });
    await expect(manifests().remove(snapshotOf({ [file]: only }), name)).rejects.toMatchObject({
      code: 'manifest-not-editable',
    });
  });

  test('exactly undoes the creation of an ExternalSecret', async () => {
    const { [file]: _, ...others } = whole;
    const before = { ...others, [listing]: 'resources:\n  - ./helmrelease.yaml\n' };
    for (const keys of [['a'], ['a', 'b', 'c']]) {
      const made = apply(
        before,
        await manifests().newExternalSecret(snapshotOf(before), requestFor(...keys)),
      );
      expect(Object.keys(made)).toContain(file);
      expect(apply(made, await manifests().remove(snapshotOf(made), name))).toEqual(before);
    }
  });
});

describe('with generated files', () => {
  const key = fc.stringMatching(/^[A-Za-z0-9_][A-Za-z0-9_.-]{0,10}$/).map((each) => each as KeyName);
  const layout = fc.record({
    step: fc.constantFrom(2, 4),
    isFlat: fc.boolean(),
    eol: fc.constantFrom('\n', '\r\n'),
    ends: fc.boolean(),
    comments: fc.boolean(),
    tail: fc.constantFrom([], ['  target:', '    name: jellyfin'], ['', '# tail']),
    how: fc.constantFrom('data', 'template'),
  });
  const files = fc
    .tuple(layout, fc.uniqueArray(key, { minLength: 1, maxLength: 5 }))
    .map(([how, keys]) => {
      const indent = ' '.repeat(how.step);
      const note = how.comments ? ['# about it'] : [];
      const dash = how.isFlat ? '' : indent;
      const entries = keys.flatMap((each) => [
        ...note.map((line) => `${indent}${dash}${line}`),
        `${indent}${dash}- secretKey: ${each}`,
        `${indent}${dash}  remoteRef: {key: kv/data/media/jellyfin, property: ${each}}`,
      ]);
      const lines = keys.map((each) => `${indent.repeat(4)}${each}: '{{ index . "${each}" }}'`);
      const spec =
        how.how === 'data'
          ? [`${indent}data:`, ...entries, ...how.tail.map((line) => line.replace(/^ {2}/, indent))]
          : [
              `${indent}dataFrom: [{extract: {key: media/jellyfin}}]`,
              `${indent}target:`,
              `${indent.repeat(2)}template:`,
              `${indent.repeat(3)}data:`,
              ...lines,
            ];
      const top = [
        'apiVersion: external-secrets.io/v1',
        'kind: ExternalSecret',
        'metadata:',
        `${indent}name: jellyfin`,
      ];
      return { keys, text: [...top, 'spec:', ...spec].join(how.eol) + (how.ends ? how.eol : '') };
    })
    .filter(({ keys }) => keys.every((each) => typeof parse(each) === 'string'));

  test('adding only adds the key, is idempotent, and is exactly undone by removing', async () => {
    await fc.assert(
      fc.property(files, key, async ({ text, keys }, fresh) => {
        fc.pre(!keys.includes(fresh) && typeof parse(fresh) === 'string');
        const after = textIn(await added(text, fresh), file);
        const [before, now] = [parse(text).spec, parse(after).spec];
        const without = now.data
          ? { ...now, data: now.data.filter((each: { secretKey: string }) => each.secretKey !== fresh) }
          : now;
        if (!now.data) delete without.target.template.data[fresh];
        expect(without).toEqual(before);
        expect((await added(after, fresh)).files).toEqual([]);
        expect(textIn(await removed(after, fresh), file)).toBe(text);
      }),
      { numRuns: 200 },
    );
  });
});
