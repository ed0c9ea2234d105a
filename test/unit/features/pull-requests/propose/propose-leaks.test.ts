import { describe, expect, test } from 'vitest';
import { BranchName } from '../../../../../src/core/names/git.ts';
import { CommitId, KeyName } from '../../../../../src/core/names/names.ts';
import { encodingsOf } from '../../../../../src/core/secret-value.ts';
import { createRecipe, generate } from '../../../../../src/keys/values/generate.ts';
import { ProposeState } from '../../../../../src/workflows/proposals/proposal.ts';
import { assertNothingLeaks } from '../../../../../src/workflows/proposals/published-texts.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';

/*
 * The value is planted in each text that is sent to the Git host, in each encoding that is searched for.
 */

const file = 'kubernetes/apps/media/jellyseerr/app/externalsecret.yaml';

interface Planted {
  readonly state: Partial<
    Record<'branch' | 'title' | 'body' | 'message' | 'file' | 'other' | 'path', string>
  >;
  readonly labels?: readonly string[];
}

function stateWith(
  { branch, title, body, message, file: text, other, path }: Planted['state'],
  recipe = createRecipe({}),
): ProposeState {
  return ProposeState.parse({
    progress: {
      target: 'media/jellyseerr',
      category: 'application',
      change: 'new',
      properties: ['api-key'],
      kind: 'ExternalSecret',
      file,
      where: 'kv/media/jellyseerr',
      notes: [],
    },
    object: { kind: 'ExternalSecret', namespace: 'media', name: 'jellyseerr', path: file },
    path: 'media/jellyseerr',
    sources: [{ by: 'recipe', name: 'api-key', recipe }],
    base: CommitId.parse('0'.repeat(40)),
    branch: branch ?? 'chatelaine/new-media-jellyseerr',
    files: [
      { path: file, text: text ?? 'kind: ExternalSecret\n' },
      {
        path: path ?? 'kubernetes/apps/media/jellyseerr/app/kustomization.yaml',
        text: other ?? 'kind: Kustomization\n',
      },
    ],
    text: {
      title: title ?? 'Add the secret media/jellyseerr',
      body: body ?? 'Asked for by robin.',
      message: message ?? 'Add the secret media/jellyseerr',
    },
  });
}

const around = (form: string): string => `before ${form} after`;

/** Each location, how to insert a value there, and its name in the error. */
const places: Readonly<
  Record<string, { readonly plant: (form: string) => Planted; readonly called: string }>
> = {
  'the branch name': {
    plant: (form) => ({ state: { branch: `chatelaine/${form}` } }),
    called: 'branch name',
  },
  'the title': { plant: (form) => ({ state: { title: around(form) } }), called: 'pull request title' },
  'the text': { plant: (form) => ({ state: { body: around(form) } }), called: 'pull request description' },
  'the commit’s message': {
    plant: (form) => ({ state: { message: around(form) } }),
    called: 'commit message',
  },
  'the manifest': { plant: (form) => ({ state: { file: around(form) } }), called: `file ${file}` },
  'another file': {
    plant: (form) => ({ state: { other: around(form) } }),
    called: 'file kubernetes/apps/media/jellyseerr/app/kustomization.yaml',
  },
  'the path of a file': {
    plant: (form) => ({ state: { path: `kubernetes/${form}.yaml` } }),
    called: 'file name',
  },
  'a label': {
    plant: (form) => ({ state: {}, labels: ['secret', around(form)] }),
    called: 'pull request labels',
  },
};

const recipes = {
  'letters and digits': createRecipe({}),
  'all characters': createRecipe({ kind: 'password', alphabet: 'symbols' }),
} as const;

const cases = Object.entries(places).flatMap(([where, place]) =>
  Object.entries(recipes).map(([of, recipe]) => ({ where, of, recipe, ...place })),
);

describe('a value that is encrypted in the pull request', () => {
  test.each(cases)('of $of in $where is found in every encoding', ({ recipe, plant, called, where }) => {
    const value = generate(recipe, seededRandom('planted'));
    const forms = [...new Set(encodingsOf(value.open()))].filter(
      (form) => where !== 'the branch name' || BranchName.safeParse(`chatelaine/${form}`).success,
    );
    expect(forms.length).toBeGreaterThan(4);
    const secretParts = new Map([[KeyName.parse('api-key'), value]]);
    for (const form of forms) {
      const { state, labels = [] } = plant(form);
      const check = (): void => assertNothingLeaks(stateWith(state, recipe), { secretParts }, labels);
      expect(check).toThrow(expect.objectContaining({ problem: expect.stringContaining(called) }));
      expect(check).not.toThrow(expect.objectContaining({ problem: expect.stringContaining(form) }));
    }
    expect(() => assertNothingLeaks(stateWith({}, recipe), { secretParts }, [])).not.toThrow();
  });
});
