import { expect, test } from 'vitest';
import { jobMessages } from '../../../../../playground/kubernetes/api/admission-job-copy.ts';
import { refusalError } from '../../../../../src/adapters/clients/kubernetes/errors.ts';

test.each([
  [{ kind: 'ExternalSecret', namespace: 'media', name: 'jellyfin' }, 'secret list'],
  [{ kind: 'ExternalSecret', namespace: 'media' }, 'vault doctor'],
  [{ kind: 'Deployment', namespace: 'media', name: 'jellyfin' }, 'vault doctor'],
  ['version', 'vault doctor'],
])('a 404 for %j suggests %s', (where, command) => {
  const error = refusalError(
    { verb: 'get', where, activity: 'reading' } as never,
    { status: 404 } as never,
    0,
  );
  expect(error.suggestions).toEqual([command]);
});

test.each([
  [
    403,
    'admission webhook "a.b-annotations-only" denied the request: hunter2',
    'kubernetes-refused-by-policy',
  ],
  [
    400,
    'admission webhook "a.b-annotations-only" denied the request without explanation',
    'kubernetes-refused-by-policy',
  ],
  [
    500,
    'Internal error occurred: failed calling webhook "a.b-annotations-only": hunter2',
    'kubernetes-unreachable',
  ],
])(
  'a webhook’s %i names it, without quoting it or taking it for the bot’s policy',
  (status, message, code) => {
    const request = { verb: 'patch', where: { kind: 'Deployment' }, activity: 'restarting' } as const;
    const error = refusalError(request, { status, body: { message } } as never, 0);
    expect(error).toMatchObject({ code, problem: expect.stringContaining('webhook “a.b-annotations-only”') });
    expect(error.message).not.toContain('hunter2');
    expect(error.candidates?.[0]).not.toMatch(/-annotations-only$/);
  },
);

test.each([
  ['failed to configure binding: no params found for policy binding', false],
  [jobMessages('worker').owner, false],
  [jobMessages('worker').pods, true],
])('a Job that is denied with “%s” suggests a webhook: %s', (reason, mayBeWebhook) => {
  const message = `ValidatingAdmissionPolicy 'bot-restore-job-only' with binding 'any' denied request: ${reason}`;
  const creation = {
    verb: 'create',
    where: { kind: 'Job', namespace: 'worker' },
    activity: 'testing',
  } as const;
  const { next } = refusalError(
    creation,
    { status: 422, headers: {}, body: { details: { causes: [{ message }] } } },
    0,
  );
  expect(next).toContain('restart every API server');
  expect(next.includes('webhook')).toBe(mayBeWebhook);
});
