import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { escapeForHelm } from '../../src/proposals/manifests/helm-chart.ts';
import { chartCases, chartFile, chartYaml, planBoth } from '../proposals/manifests/chart-cases.ts';
import { runHelm } from '../servers/chart.ts';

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
