import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { SecretCreator } from '../../../../../src/core/ports/survey.ts';
import { completeConfiguration } from '../../../../../src/features/init/configuration.ts';
import { adminSteps } from '../../../../../src/features/init/worker/admin-steps.ts';
import { noWorkerChoice } from '../../../../../src/features/init/worker/offer.ts';
import { client, container, databaseLogin, findingsIn, service, workload } from '../discovery/cluster.ts';

async function stepsFor(
  issuer: object,
  user: string,
  state: 'free' | 'exists' = 'free',
  choice = noWorkerChoice,
) {
  const entries = [{ path: 'docs/wiki', key: 'password', user }];
  const issuers = [{ name: 'db', secretName: 'db-admin', ...issuer, entries }];
  const { worker } = completeConfiguration({ worker: { issuers } });
  const secrets = { probe: async () => state } as unknown as SecretCreator;
  return adminSteps(worker, choice, secrets, {
    signal: new AbortController().signal,
    requestId: 'r',
  });
}

/** Runs a step's command with a `kubectl` that only prints its arguments and its input. */
function run(step = ''): string {
  const script = `kubectl() { echo "kubectl $*"; cat; echo; }\n${step.slice(step.indexOf('\n'))}`;
  return execFileSync('sh', ['-c', script], { encoding: 'utf8', input: '' });
}

const postgresql = { type: 'postgresql', url: 'postgresql://pg.db.svc:5432/postgres' };

test('a user’s name stays one SQL literal', async () => {
  const [step] = await stepsFor(postgresql, `a'$(echo b)"; --`);
  expect(run(step)).toContain(`rolname IN ('a''$(echo b)"; --') AND rolcanlogin AND NOT (rolsuper`);
});

test.each([postgresql, { type: 'mariadb', url: 'mariadb://maria.db.svc' }])(
  'the $type login and its Secret get the same password, and no program has it as an argument',
  async (issuer) => {
    const lines = run((await stepsFor(issuer, 'wiki'))[0]).split('\n');
    const passwords = lines.flatMap((line) => line.match(/[0-9a-f]{48}/) ?? []);
    expect(passwords).toEqual([passwords[0], passwords[0]]);
    expect(lines.filter((line) => /^kubectl.*[0-9a-f]{48}/.test(line))).toEqual([]);
  },
);

test('an issuer that has its Secret needs no step', async () => {
  expect(await stepsFor(postgresql, 'wiki', 'exists')).toEqual([]);
});

test.each([
  { POSTGRES_PASSWORD: 'right' },
  { POSTGRES_PASSWORD_FILE: 'file' },
  { POSTGRES_POSTGRES_PASSWORD: 'right', POSTGRES_PASSWORD: 'wrong' },
  { POSTGRES_POSTGRES_PASSWORD_FILE: 'file', POSTGRES_PASSWORD: 'wrong' },
])('finds the superuser’s password in Bitnami’s image with %j', async (variables) => {
  const findings = await findingsIn([
    workload('data/sql', container('bitnami/postgresql', {})),
    service('data/sql', 'sql', { 5432: 5432 }),
    ...client(databaseLogin),
  ]);
  const issuer = { ...postgresql, url: 'postgresql://sql.data.svc:5432/postgres' };
  const [step = ''] = await stepsFor(issuer, 'wiki', 'free', { ...noWorkerChoice, findings });
  const cwd = mkdtempSync(join(tmpdir(), 'admin-steps-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'file'), 'right');
  const script = `psql() { printf %s "$PGPASSWORD"; }; ${/sh -c '(.*)'/.exec(step)?.[1]}`;
  const env = { PATH: process.env['PATH'], ...variables };
  expect(execFileSync('sh', ['-c', script], { cwd, env, encoding: 'utf8' })).toBe('right');
});
