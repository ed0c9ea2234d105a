/* Every kind of change that writes template expressions, for the tests with and without a real Helm. */

import * as fc from 'fast-check';
import type { KeyName } from '../../../../../src/core/names/names.ts';
import type { PathTemplate } from '../../../../../src/core/names/path-templates.ts';
import type {
  ManifestChange,
  Manifests,
  RepositorySnapshot,
} from '../../../../../src/repository/manifests.ts';
import { type Files, manifests, requestFor, settings, snapshotOf } from './repository.ts';

export const chartFile = 'charts/jellyfin/templates/externalsecret.yaml';
export const chartYaml: Files = {
  'charts/jellyfin/Chart.yaml': 'apiVersion: v2\nname: jellyfin\nversion: 1.0.0\n',
};

export type Change = (planner: Manifests, snapshot: RepositorySnapshot) => Promise<ManifestChange>;

export function planIn(files: Files, change: Change, file: string = chartFile): Promise<ManifestChange> {
  const planner = manifests({ paths: { ...settings.paths, application: file as PathTemplate } });
  return change(planner, snapshotOf(files, { path: '.' }));
}

/** An ExternalSecret whose template has the given line. */
export function manifestWith(line: string, metadata = ''): string {
  return `apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: jellyfin
${metadata}spec:
  target:
    template:
      data:
        ${line}
        MODE: production
  data:
    - secretKey: token
      remoteRef:
        key: media/jellyfin
        property: token
    - secretKey: dbpass
      remoteRef:
        key: static-creds/jellyfin
        property: password
`;
}

export const create: Change = (planner, snapshot) =>
  planner.newExternalSecret(snapshot, { ...requestFor('KEY', 'api-key'), how: 'extract' });

export const add: Change = (planner, snapshot) => planner.addKeys(snapshot, requestFor('KEY', 'api-key'));

export const adopt: Change = (planner, snapshot) =>
  planner.adoptPassword(snapshot, {
    ...requestFor(),
    key: 'token' as KeyName,
    user: 'jellyfin',
    label: 'cnpg.io/reload',
  });

const removeKey: Change = (planner, snapshot) => planner.removeKeys(snapshot, requestFor('token'));

const userPairs: Change = (planner, snapshot) =>
  planner.convertToUserPair(snapshot, {
    ...requestFor(),
    role: 'jellyfin',
    users: [
      { key: 'a', role: 'jellyfin-a', name: 'jellyfin_a' },
      { key: 'b', role: 'jellyfin-b', name: 'jellyfin_b' },
    ],
  });

/** Text that is dense in the characters that matter to Helm. */
export const bracedText = fc.string({
  unit: fc.constantFrom(
    '{{',
    '}}',
    '{',
    '}',
    '`',
    '"',
    '\\',
    '%',
    '-',
    ' ',
    '.KEY',
    '/*',
    '*/',
    'é',
    '\n',
    '\r\n',
  ),
  maxLength: 14,
  size: 'max',
});

interface ChartCase {
  readonly what: string;
  readonly change: Change;
  /** A template line of the existing file, outside a chart and inside one. */
  readonly lines?: { readonly plain: string; readonly escaped: string };
}

const token = { plain: 'TOKEN: "{{ .token }}"', escaped: 'TOKEN: "{{ `{{ .token }}` }}"' };

export const chartCases: readonly ChartCase[] = [
  { what: 'creates a file', change: create },
  { what: 'adds keys', change: add, lines: token },
  { what: 'removes a key', change: removeKey, lines: token },
  { what: 'adopts a database password', change: adopt, lines: token },
  {
    what: 'sets up user pairs',
    change: userPairs,
    lines: {
      plain: 'URL: "db://{{ .dbpass | urlquery }}@db"',
      escaped: 'URL: "db://{{ `{{ .dbpass | urlquery }}` }}@db"',
    },
  },
  ...[
    'TOKEN: "{{ "{{" }} .token {{ "}}" }}"',
    'TOKEN: "{{ printf "{{ .token }}" }}"',
    'TOKEN: {{ `"{{ .token }}"` }}',
    'TOKEN: {{ "\\"{{ .token }}\\"" }}',
  ].map((escaped) => ({
    what: `removes the key in ${escaped}`,
    change: removeKey,
    lines: { ...token, escaped },
  })),
];

/** Plans the same change inside a chart and outside one, and returns both versions of the file. */
export async function planBoth({ change, lines }: ChartCase): Promise<{ inChart: string; plain: string }> {
  const planText = async (files: Files, line: string | undefined): Promise<string> => {
    const existing: Files = line === undefined ? {} : { [chartFile]: manifestWith(line) };
    const [file] = (await planIn({ ...files, ...existing }, change)).files;
    if (file === undefined || !('text' in file)) throw new Error('the plan changes no file');
    return file.text;
  };
  return { inChart: await planText(chartYaml, lines?.escaped), plain: await planText({}, lines?.plain) };
}
