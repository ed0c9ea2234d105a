import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { escapeForHelm, unescapeHelm } from '../../../src/repository/helm-chart.ts';
import {
  add,
  adopt,
  bracedText,
  type Change,
  chartCases,
  chartFile,
  chartYaml,
  create,
  manifestWith,
  planBoth,
  planIn,
} from '../features/pull-requests/manifests/chart-cases.ts';
import { jellyfin, requestFor, textIn } from '../features/pull-requests/manifests/repository.ts';

const escaped = 'TOKEN: "{{ `{{ .token }}` }}"';
const chartWith = (text: string) => ({ ...chartYaml, [chartFile]: text });

test.each(chartCases)('leaves no unescaped expression when it $what', async (each) => {
  const { inChart, plain } = await planBoth(each);
  expect(unescapeHelm(inChart)).toEqual({ text: plain, expressions: [] });
});

test('escaping any text leaves no Helm expression, and can be undone', async () => {
  const roundTrips = fc.property(bracedText, (text) => {
    expect(unescapeHelm(escapeForHelm(text))).toEqual({ text, expressions: [] });
  });
  await fc.assert(roundTrips, { seed: 28, numRuns: 3_000 });
});

test.each([chartFile, 'charts/jellyfin/templates/secrets/es.yaml'])(
  'escapes a new file at %s',
  async (file) => {
    const plan = await planIn(chartYaml, create, file);
    expect(textIn(plan, file)).toContain('KEY: "{{ `{{ .KEY }}` }}"');
    expect(JSON.stringify(plan.notes)).toContain('bump the version in Chart.yaml');
  },
);

test.each(['charts/jellyfin/extra/es.yaml', 'apps/templates/es.yaml'])(
  'does not escape at %s',
  async (file) => {
    expect(textIn(await planIn(chartYaml, create, file), file)).toContain('KEY: "{{ .KEY }}"');
  },
);

test('does not list a chart template in a kustomization, which would apply it unrendered', async () => {
  const plan = await planIn({ ...chartYaml, 'kustomization.yaml': 'resources:\n  - app.yaml\n' }, create);
  expect(plan.files.map(({ path }) => path)).toEqual([chartFile]);
});

test('keeps existing escapes and Helm values exactly as they are', async () => {
  const before = manifestWith('TOKEN: \'{{ "{{" }} .token }}\'', '  namespace: {{ .Release.Namespace }}\n');
  const after = textIn(await planIn(chartWith(before), add), chartFile).split('\n');
  expect(before.split('\n').filter((line) => !after.includes(line))).toEqual([]);
  expect(after).toContain("        KEY: '{{ `{{ .KEY }}` }}'");
});

test('changes nothing when the escaped line is already there', async () => {
  const once = textIn(await planIn(chartWith(manifestWith(escaped)), add), chartFile);
  const request = {
    ...requestFor(),
    keys: requestFor('KEY').keys.map((each) => ({ ...each, secretKey: 'KEY' })),
  };
  const again = await planIn(chartWith(once), (planner, snapshot) => planner.addKeys(snapshot, request));
  expect(again.files).toEqual([]);
});

const remove: Change = (planner, snapshot) =>
  planner.remove(snapshot, { kind: 'ExternalSecret', target: jellyfin });
const withoutTemplate = (text: string): string => text.replace(/ {2}target:.*production\n/s, '');

test.each([
  [
    'an unescaped expression',
    manifestWith('TOKEN: "{{ .token }}"'),
    add,
    'can’t tell how Helm would render “{{ .token }}”',
  ],
  [
    'a path from the values',
    manifestWith(escaped).replace('media/jellyfin', '"{{ .Values.path }}"'),
    add,
    '{{ .Values.path }}',
  ],
  [
    'a condition in a comment',
    `# {{ if .Values.on }}\n${manifestWith(escaped)}# {{ end }}\n`,
    add,
    '{{ if .Values.on }}',
  ],
  [
    'a condition',
    `{{- if .Values.on }}\n${manifestWith(escaped)}{{- end }}\n`,
    add,
    `Helm template that Chatelaine can’t evaluate: ${chartFile}`,
  ],
  [
    'a Helm value that would be copied',
    withoutTemplate(manifestWith(escaped, '  labels:\n    version: "{{ .Chart.Version }}"\n')),
    adopt,
    'would copy or alter',
  ],
  [
    'a second object and invalid YAML',
    `${manifestWith('TOKEN: "{{ "{{ .token }}" }}"')}---\nkind: Service\n`,
    remove,
    'only valid YAML after Helm has rendered it',
  ],
])('refuses to change a template with %s', async (_what, text, change, reason) => {
  await expect(planIn(chartWith(text), change)).rejects.toMatchObject({
    problem: expect.stringContaining(reason),
  });
});

test('rebases a new file into a chart only if it is escaped', async () => {
  const rebase = (line: string) =>
    planIn(chartYaml, (planner, snapshot) =>
      planner.writtenFile(
        snapshot,
        { kind: 'ExternalSecret', target: jellyfin, path: chartFile },
        manifestWith(line),
      ),
    );
  expect(textIn(await rebase(escaped), chartFile)).toBe(manifestWith(escaped));
  await expect(rebase('TOKEN: "{{ .token }}"')).rejects.toMatchObject({ code: 'manifest-not-editable' });
});
