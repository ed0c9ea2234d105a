import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import type { LeasedAccess } from '../../../../playground/vault/access.ts';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { RoleName } from '../../../../src/core/names/names.ts';
import { fault } from '../../../support/fake-vault.ts';
import {
  admin,
  grant,
  type Harness,
  mediaPerson,
  openHarness,
  shell,
  shownText,
  stranger,
  syncPerson,
} from '../../../support/harness.ts';
import { until } from '../../../support/until.ts';

const peopleInVault = { [admin.id]: RoleName.parse('robin'), [mediaPerson.id]: RoleName.parse('kim') };
const asks = 'secret lease database/readonly --for 30m --reason invoices are missing';

function openLeasing(options: Parameters<typeof openHarness>[0] = {}): Harness {
  const grants = [grant(7, mediaPerson.id, ['lease'], []), grant(8, syncPerson.id, ['lease'], [])];
  const harness = openHarness({ peopleInVault, grants, ...options });
  if (options.over === undefined) harness.vault.access.allow('database/readonly', 'kim');
  return harness;
}

async function asked({ vault }: Harness): Promise<LeasedAccess> {
  await until('the bot looks for an approval', () => vault.access.all().length > 0);
  const [newest] = vault.access.all();
  if (newest === undefined) throw new Error('nothing was asked');
  return newest;
}

function shown({ messages }: Harness): Card {
  const card = messages.at(-1)?.at(-1);
  if (card === undefined) throw new Error('no card was shown');
  return card;
}

const stable = (card: Card): string =>
  shownText(card)
    .replace(/\b[0-9a-f]{8}\b/g, 'TICKET')
    .replace(/\bh[0-9a-f]{64}\b/g, 'LOGIN')
    .replace(/\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z| UTC)?/g, 'TIME');

describe('secret lease', () => {
  test('reports the approval, the login and the revocation in the channel', async () => {
    const harness = openLeasing();
    const { access } = harness.vault;
    const ended = harness.ask(asks, mediaPerson);
    const one = await asked(harness);
    await until('the card is shown', () => harness.messages.length > 0);
    expect(stable(shown(harness))).toMatchInlineSnapshot(`
      "○ @kim requested database/readonly for 30 min   asked by @kim
        @U0ADMIN can approve it until TIME, using their own Vault login:
        chatelaine lease approve database/readonly/kim/TICKET --for 30m
        To deny or cancel it, let it expire. It grants nothing until someone approves it in Vault.
        Reason   invoices are missing
        If you haven’t installed the Chatelaine CLI, run this instead:
        bao write auth/lease/database/readonly/role/kim/token-ttl token_ttl=30m && bao write auth/lease/database/readonly/role/kim/custom-secret-id secret_id=TICKET
        Request ID
      "
    `);
    access.approve(one);
    await until('the person is told', () => harness.replies.size === 1);
    expect(stable([...harness.replies.values()][0] as Card)).toMatchInlineSnapshot(`
      "○ Access to database/readonly was approved
        @kim, fetch your credentials by TIME, using your own Vault login:
        chatelaine lease fetch database/readonly/kim/TICKET
        If you haven’t installed the Chatelaine CLI, run this instead:
        token=$(bao write -field=token auth/lease/database/readonly/login secret_id=TICKET role_id=$(bao read -field=role_id auth/lease/database/readonly/role/kim/role-id)) && export BAO_TOKEN=$token && bao read database/creds/readonly
      "
    `);
    access.logIn(one);
    await until('the channel sees it begin', () => JSON.stringify(shown(harness)).includes('has access'));
    expect(stable(shown(harness))).toMatchInlineSnapshot(`
      "● @kim has access to database/readonly   asked by @kim
        Vault will revoke the access TIME.
        If you finish early, run this in the same shell: bao token revoke -self
        Reason   invoices are missing
        To revoke it now, a Vault admin can run bao lease revoke auth/lease/database/readonly/login/LOGIN
        Request ID
      "
    `);
    access.logOut(one);
    expect(stable(await ended)).toMatchInlineSnapshot(`
      "✓ @kim no longer has access to database/readonly   asked by @kim
        Vault has revoked the token, and will remove any credentials that were issued with it.
        Reason   invoices are missing
        Request ID
      "
    `);
    expect(stable([...harness.replies.values()][1] as Card)).toMatchInlineSnapshot(`
      "· @kim no longer has access to database/readonly
      "
    `);
    expect(harness.log.filter(({ message }) => message.startsWith('access '))).toEqual(
      ['approved', 'began', 'ended'].map((what) => ({
        level: 'info',
        message: `access ${what}`,
        actor: mediaPerson.id,
        requestId: one.ticket,
        path: 'database/readonly',
      })),
    );
  });

  test('expires an unused approval, and allows a new request', async () => {
    const harness = openLeasing();
    const ended = harness.ask(asks, mediaPerson);
    const one = await asked(harness);
    harness.vault.access.approve(one);
    one.endsAt = Date.now() - 60_000;
    const card = await ended;
    expect(card.title).toEqual([{ person: mediaPerson }, ' did not use their access to database/readonly']);
    expect(card.actions).toEqual([
      { label: 'Request again', command: 'secret lease database/readonly --for 30m', opensForm: true },
    ]);
  });

  test('doesn’t fall back to the user’s own login if the approved login fails', async () => {
    const harness = openLeasing();
    void harness.ask(asks, mediaPerson);
    harness.vault.access.approve(await asked(harness));
    await until('the person is told', () => harness.replies.size === 1);
    const { details = [] } = [...harness.replies.values()][0] ?? {};
    const refusing = 'bao() { echo "$*"; [ "$1" = read ]; }';
    const { stdout, status } = spawnSync('sh', ['-c', `${refusing}; ${plainText(details.at(-1) ?? '')}`], {
      encoding: 'utf8',
    });
    expect(stdout).not.toContain('database/creds');
    expect(status).toBe(1);
  });

  test('allows one pending request, and another once access has started', async () => {
    const harness = openLeasing();
    void harness.ask(asks, mediaPerson);
    const first = await asked(harness);
    const refused = await harness.ask(asks, mediaPerson);
    expect(shownText(refused)).toContain('@kim is already asking for access to database/readonly');
    harness.vault.access.approve(first);
    await until('the person is told', () => harness.replies.size === 1);
    harness.vault.access.logIn(first);
    const hasLock = (): boolean => [...harness.leases.stored.keys()].some((name) => name.startsWith('lock-'));
    await until('the lock is gone', () => !hasLock());
    void harness.ask(asks, mediaPerson);
    await until('it is asked for again', () => harness.vault.access.all().length === 2);
  });

  /** Resumes the work that another pod left. */
  function resumeWith(harness: Harness, state: object): Promise<Card | undefined> {
    const left = {
      role: { mount: 'database', name: 'readonly' },
      person: 'kim',
      asker: mediaPerson,
      length: '1h',
      reason: 'invoices',
      approvers: [],
      ticket: 'r',
      askedUntil: new Date(Date.now() - 60_000).toISOString(),
    };
    const request = { actor: mediaPerson, requestId: 'r', replyTo: { surface: 'test' }, locks: [] };
    return harness.operations.start({ ...request, id: 'r', kind: 'access', state: { ...left, ...state } });
  }

  test('expires a request if no approval is seen within an hour, and claims nothing more', async () => {
    const harness = openLeasing();
    const card = await resumeWith(harness, {});
    expect(card?.title).toEqual([{ person: mediaPerson }, '’s request for database/readonly has expired']);
    expect(card?.lines).toEqual([
      'Chatelaine didn’t detect an approval in time. Request access again if you still need it.',
    ]);
  });

  const saying = (harness: Harness, words: string): Promise<unknown> =>
    until(
      `the message says “${words}”`,
      () => harness.messages.length > 0 && shownText(shown(harness)).includes(words),
    );

  function someoneElseLogsIn({ vault: { access } }: Harness): LeasedAccess {
    access.look('database/readonly', 'robin', 'other');
    const [other] = access.all();
    if (other === undefined) throw new Error('nothing was asked');
    access.logIn(other);
    return other;
  }

  test.each(['own', 'other'])(
    'with two logins at once, reports the end only after both, if the %s login ends first',
    async (first) => {
      const harness = openLeasing();
      const { access } = harness.vault;
      const ended = harness.ask(asks, mediaPerson);
      const own = await asked(harness);
      access.approve(own);
      await saying(harness, 'was approved');
      access.logIn(own);
      const other = someoneElseLogsIn(harness);
      await saying(harness, 'has access');
      access.logOut(first === 'own' ? own : other);
      await saying(harness, 'may still have access');
      access.logOut(first === 'own' ? other : own);
      expect((await ended).state).toBe('success');
    },
  );

  test('says that a login without a seen approval may be the requester’s, until the approval is seen', async () => {
    const harness = openLeasing();
    const { access } = harness.vault;
    const ended = harness.ask(asks, mediaPerson);
    const own = await asked(harness);
    someoneElseLogsIn(harness);
    await saying(harness, 'may already have logged in');
    expect(shownText(shown(harness))).toContain('custom-secret-id');
    access.approve(own);
    await saying(harness, 'was approved');
    access.logIn(own);
    await saying(harness, 'has access');
    access.logOut(own);
    expect((await ended).state).toBe('success');
  });

  test('does not let a request expire while a login that may be the requester’s is open', async () => {
    const harness = openLeasing();
    const login = someoneElseLogsIn(harness);
    const ended = resumeWith(harness, { otherLogins: [] });
    await saying(harness, 'may still have access');
    harness.vault.access.logOut(login);
    expect(plainText((await ended)?.lines?.[0] ?? '')).toContain('All such logins have ended');
  });

  test('does not claim that nobody logged in if a login began and ended between two checks', async () => {
    const harness = openLeasing();
    const ended = harness.ask(asks, mediaPerson);
    const own = await asked(harness);
    harness.vault.access.approve(own);
    await saying(harness, 'was approved');
    harness.vault.access.logIn(own);
    harness.vault.access.logOut(own);
    expect(shownText(await ended)).toContain('· @kim’s approval for database/readonly is no longer active');
  });

  test('continues after Vault is unsealed, and during a global freeze', async () => {
    const harness = openLeasing();
    await harness.ask('secret freeze --reason trouble');
    const ended = harness.ask(asks, mediaPerson);
    const one = await asked(harness);
    harness.vault.fails.set('accessTicket', fault('vault-sealed'));
    harness.vault.access.approve(one);
    harness.vault.fails.clear();
    await until('the person is told', () => harness.replies.size === 1);
    harness.vault.access.logIn(one);
    await until('the channel sees it begin', () => JSON.stringify(shown(harness)).includes('has access'));
    harness.vault.access.logOut(one);
    expect((await ended).state).toBe('success');
  });

  test('reports expired access that Vault hasn’t confirmed as revoked', async () => {
    const harness = openLeasing();
    harness.vault.fails.set('accessEnd', fault('vault-sealed'));
    const endsAt = new Date(Date.now() - 60_000).toISOString();
    const ended = resumeWith(harness, { fetchUntil: endsAt, login: 'h0', endsAt });
    const isWarned = (): boolean => JSON.stringify(harness.messages).includes('may still have access');
    await until('the channel is warned', isWarned);
    expect(stable(shown(harness))).toMatchInlineSnapshot(`
      "▲ @kim may still have access to database/readonly   asked by @kim
        The access has expired, but Vault hasn’t confirmed that it was revoked. The revocation will go through once Vault is unsealed and can reach the database.
        If that doesn’t happen, a Vault admin can run bao lease revoke auth/lease/database/readonly/login/h0
        Reason   invoices
        Vault status: /vault status
        Request r
      "
    `);
    harness.vault.fails.clear();
    expect((await ended)?.state).toBe('success');
  });

  test('says that Vault still revokes access if the bot loses permission to check', async () => {
    const harness = openLeasing();
    const ended = harness.ask(asks, mediaPerson);
    const one = await asked(harness);
    harness.vault.access.approve(one);
    await until('the person is told', () => harness.replies.size === 1);
    harness.vault.fails.set('accessTicket', fault('vault-denied', 'the policy lacks it'));
    const card = await ended;
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain('Vault will revoke the access automatically 30 min after the login');
  });

  test.each([
    [
      'a role that Vault has not',
      'secret lease database/other --reason x',
      mediaPerson,
      'The role doesn’t exist, or the Vault user',
    ],
    [
      'longer than Vault gives it',
      'secret lease database/readonly --for 5h --reason x',
      mediaPerson,
      'allows access to this role for at most 4 h',
    ],
    ['for days', 'secret lease database/readonly --for 13h --reason x', mediaPerson, 'between 5m and 12h'],
    ['for a moment', 'secret lease database/readonly --for 1m --reason x', mediaPerson, 'between 5m and 12h'],
    [
      'for another unit',
      'secret lease database/readonly --for 1d --reason x',
      mediaPerson,
      'must be between 5m and 12h',
    ],
    ['without a reason', 'secret lease database/readonly', mediaPerson, 'reason'],
    [
      'a command as a name',
      'secret lease database/a;reboot --reason x',
      mediaPerson,
      'a Vault mount and role',
    ],
    ['a path', 'secret lease database/creds/readonly --reason x', mediaPerson, 'database/readonly'],
    ['somebody unknown to Vault', asks, syncPerson, 'Vault username is not in the configuration'],
    ['a terminal', asks, shell, 'can’t verify your identity'],
    ['nobody with the right', asks, stranger, 'You don’t have permission to request temporary access'],
  ])('requests no approval for %s', async (_what, line, who, words) => {
    const harness = openLeasing();
    const card = await harness.ask(line, who);
    expect(shownText(card)).toContain(words);
    expect(harness.vault.access.all()).toEqual([]);
  });

  test('requests no approval if there is no other approver', async () => {
    const harness = openLeasing({ peopleInVault: { [mediaPerson.id]: RoleName.parse('kim') } });
    expect(shownText(await harness.ask(asks, mediaPerson))).toContain(
      'There is no one to approve your request',
    );
  });
});
