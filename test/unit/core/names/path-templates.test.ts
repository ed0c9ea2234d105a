import { describe, expect, test } from 'vitest';
import type { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import { fillPath, PathTemplate } from '../../../../src/core/names/path-templates.ts';

describe('a path template', () => {
  test('inserts namespace and name wherever they occur', () => {
    const template = PathTemplate.parse('apps/{namespace}/{app}/{namespace}-{app}.yaml');
    const target = { namespace: 'media' as Namespace, name: 'jellyfin' as ResourceName };
    expect(fillPath(template, target)).toBe('apps/media/jellyfin/media-jellyfin.yaml');
  });

  test.each([
    ['apps/{app}', 'must end with .yaml or .yml'],
    ['apps/secret.yaml', 'must contain {app}'],
    ['../{app}.yaml', 'has an empty segment, a . segment'],
    ['/apps/{app}.yaml', 'has an empty segment, a . segment'],
    ['./{app}.yaml', 'has an empty segment, a . segment'],
    ['.github/workflows/{app}.yaml', 'is inside a directory that starts with .git'],
    ['apps/.GIT/{app}.yaml', 'is inside a directory that starts with .git'],
    ['apps/{name}/{app}.yaml', 'can only contain'],
    ['apps/{app}?ref=main.yaml', 'can only contain'],
    [`${'a'.repeat(250)}/{app}.yaml`, 'is longer than 256 characters'],
  ])('%s is rejected', (text, problem) => {
    const result = PathTemplate.safeParse(text);
    expect(result.error?.issues[0]?.message).toContain(problem);
  });
});
