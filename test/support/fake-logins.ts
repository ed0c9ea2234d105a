/** An in-memory fake of the LoginChecks port, with one server. */

import type { Card } from '../../src/core/cards/card.ts';
import { type Actor, KeyName, VaultPath } from '../../src/core/names/names.ts';
import type { Issuers } from '../../src/core/ports/issuers.ts';
import type {
  LoginCheck,
  LoginChecks,
  LoginOutcome,
  LoginRequest,
  LoginResult,
  LoginStatus,
} from '../../src/core/ports/login-checks.ts';
import { SecretValue } from '../../src/core/secret-value.ts';
import type { FakeVault } from './fake-vault.ts';
import { FakeWorker, newestValue } from './fake-worker.ts';
import { canary, type Harness, openHarness } from './harness.ts';
import { until } from './until.ts';

/** Runs each Job as soon as it is created. */
export class FakeLogins implements LoginChecks {
  checks: LoginCheck[] = [
    {
      path: VaultPath.parse('media/jellyfin'),
      key: KeyName.parse('api-key'),
      type: 'http',
      url: 'http://jellyfin.media:8096/me',
      isExternal: false,
    },
  ];
  /** The values that the server accepts. */
  valid = new Set<string | undefined>([canary]);
  /** Replaces the server's next answers. */
  readonly nextAnswers: LoginStatus[] = [];
  acceptsAnything = false;
  /** The answer to each login, in order. */
  readonly answers: LoginStatus[] = [];
  readonly jobs = new Map<string, LoginOutcome>();
  vault!: FakeVault;

  async start(request: LoginRequest): Promise<void> {
    const id = JSON.stringify(request);
    if (!this.jobs.has(id)) this.jobs.set(id, { state: 'done', results: this.run(request) });
  }

  async awaitOutcome(request: LoginRequest): Promise<LoginOutcome> {
    return this.jobs.get(JSON.stringify(request)) ?? { state: 'failed', reason: 'job-deleted' };
  }

  run(request: LoginRequest): LoginResult[] {
    if (request.action === 'test-all')
      return this.checks
        .filter((check) => !request.skip.some(({ path, key }) => path === check.path && key === check.key))
        .map(({ path, key }) => ({
          path,
          key,
          answer: this.logIn(path, key, this.vault.store.entry(path)?.current),
        }));
    const { path, key, version, control } = request;
    const answer = this.logIn(path, key, version);
    if (control === undefined || (answer !== 'accepted' && answer !== 'refused'))
      return [{ path, key, answer }];
    const old = control === 'made-up' ? undefined : this.logIn(path, key, control);
    const isControlled =
      answer === 'refused' || old === 'refused' || this.logIn(path, key, 'made-up') === 'refused';
    return [{ path, key, answer: isControlled ? answer : 'accepts-anything', old }];
  }

  logIn(path: string, key: string, version: number | 'made-up' | undefined): LoginStatus {
    const stored = version === 'made-up' ? undefined : this.vault.store.read(path, version);
    if (version !== 'made-up' && (stored?.data === undefined || stored.deleted)) return 'no-value';
    const isValid = this.acceptsAnything || this.valid.has(String(stored?.data?.[key]));
    const answer = this.nextAnswers.shift() ?? (isValid ? 'accepted' : 'refused');
    this.answers.push(answer);
    return answer;
  }
}

/** `server` says what media/jellyfin does with a new `api-key` when it restarts. */
export function openWithLogins(
  server: 'replaces' | 'ignores' | 'adds',
  options: Parameters<typeof openHarness>[0] = {},
  issuers?: Issuers,
) {
  const worker = new FakeWorker();
  const logins = new FakeLogins();
  worker.logins = logins;
  worker.issuers = issuers;
  const harness = openHarness({ ...options, worker });
  logins.vault = harness.vault;
  harness.cluster.onRollOut = (name) => {
    if (name !== 'media/jellyfin' || server === 'ignores') return;
    if (server === 'replaces') logins.valid.clear();
    logins.valid.add(newestValue(harness, name));
  };
  return { harness, logins, worker };
}

/** Sets `api-key` in media/jellyfin through the one-time page, and returns the final card. */
export async function enterValue(
  harness: Harness,
  value: string,
  actor?: Actor,
  { path, key, flags = '' } = { path: 'media/jellyfin', key: 'api-key' },
): Promise<Card> {
  const call = { signal: new AbortController().signal, requestId: 'test' };
  const { links } = await harness.ask(`secret set ${path} ${key} ${flags}`, actor);
  const found = await harness.store.find(links?.[0]?.url.split('/').at(-1) ?? '', call);
  const values = new Map([[KeyName.parse(key), new SecretValue(value)]]);
  await harness.take({ request: found!.request, values }, call);
  const last = () => harness.messages.at(-1)!.at(-1)!;
  await until('the operation has ended', () => last().state !== 'working');
  return last();
}
