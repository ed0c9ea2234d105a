import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { escapeForHelm, escapeSnippet } from '../../src/repository/helm-chart.ts';
import {
  bracedText,
  chartCases,
  chartFile,
  chartYaml,
  planBoth,
} from '../unit/features/pull-requests/manifests/chart-cases.ts';
import { runHelm } from './servers/chart.ts';

async function render(template: string): Promise<unknown> {
  const root = await mkdtemp(join(tmpdir(), 'chatelaine-templates-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(join(root, dirname(chartFile)), { recursive: true });
  for (const [path, text] of Object.entries({ ...chartYaml, [chartFile]: template }))
    await writeFile(join(root, path), text);
  return parse(await runHelm(['template', 'jellyfin', join(root, 'charts/jellyfin')], {}));
}

test.each(chartCases)('helm template renders the intended manifest when the bot $what', async (each) => {
  const { inChart, plain } = await planBoth(each);
  expect(await render(inChart)).toEqual(parse(plain));
});

test('helm template renders an unescaped expression as an empty string', async () => {
  expect(await render('kind: Example\nvalue: "{{ .KEY }}"\n')).toMatchObject({ value: '' });
});

test.each(['{{ index . `a-b` }}', '{{- .a -}} and {{ .b }}', '{{{ .a }}}', '}} {{ unclosed', '{{ .a }} {{'])(
  'helm template restores %s',
  async (value) => {
    expect(await render(escapeForHelm(`kind: Example\nvalue: '${value}'\n`))).toMatchObject({ value });
  },
);

test('helm template restores 500 generated texts', async () => {
  const values = await fc.sample(bracedText, { seed: 28, numRuns: 500 });
  const lines = values.map((value) => `  - ${JSON.stringify(value)}\n`).join('');
  expect(await render(escapeForHelm(`kind: Example\nvalues:\n${lines}`))).toEqual({
    kind: 'Example',
    values,
  });
});

test.each(['{{ .KEY }}', '{{ index . "api-key" }}'])(
  'helm template restores the suggested snippet %s',
  async (value) => {
    expect(await render(`kind: Example\nvalue: '${escapeSnippet(value)}'\n`)).toMatchObject({ value });
  },
);
