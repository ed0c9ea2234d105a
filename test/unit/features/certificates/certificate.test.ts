import { describe, expect, test } from 'vitest';
import { certificate } from '../../../support/fake-certificates.ts';
import {
  admin,
  mediaPerson,
  openHarness,
  shownText,
  stranger,
  syncPerson,
} from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const issuer = {
  kind: 'ClusterIssuer',
  group: 'cert-manager.io',
  name: 'letsencrypt',
  type: 'acme',
  ready: { status: 'True', reason: 'ACMEAccountRegistered', message: '' },
} as const;

function harness() {
  const opened = openHarness();
  opened.certificates.known.push(issuer);
  return opened;
}

describe('the status of a certificate', () => {
  test.each(['media/web', 'media/web-tls', 'web-tls', 'web'])('is found by %s', async (target) => {
    const card = await harness().ask(`secret status ${target}`);
    expect(card.title).toMatch(/^Certificate media\/web is Ready and expires in .* \(revision 3\)$/);
  });

  test('shows issuer, names, Secret and times', async () => {
    const text = shownText(await harness().ask('secret status media/web-tls'));
    expect(text).toMatch(/Issued by +ClusterIssuer letsencrypt \(acme\), Ready/);
    expect(text).toMatch(/Names +web.example.org/);
    expect(text).toMatch(/Secret +media\/web-tls/);
    expect(text).toMatch(/Expires +\d{4}-/);
    expect(text).toContain('Renew: /secret rotate media/web');
  });

  test('shows no renewal time if automatic renewal is disabled', async () => {
    const { certificates, ask } = harness();
    const fieldsOf = async () => (await ask('secret status media/web')).fields ?? [];
    const before = await fieldsOf();
    certificates.add(certificate('media/web', { renewalTime: undefined }));
    expect(await fieldsOf()).toHaveLength(before.length - 1);
  });

  test('quotes cert-manager and its request if it fails', async () => {
    const { certificates, ask } = harness();
    const ready = { status: 'False', reason: 'DoesNotExist', message: 'no Secret' } as const;
    certificates.add(certificate('media/web', { ready }));
    certificates.issuerMessage = 'the order was refused';
    const card = await ask('secret status media/web');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('Its CertificateRequest reports “the order was refused”');
  });

  test('is not shown if a secret has the same name', async () => {
    const { certificates, ask } = harness();
    certificates.add(certificate('media/jellyfin'));
    expect((await ask('secret status media/jellyfin')).title).not.toContain('Certificate');
  });

  test('is hidden from users without permission in its namespace', async () => {
    const { ask } = harness();
    expect((await ask('secret status network/wildcard', mediaPerson)).title).not.toContain('Certificate');
    expect((await ask('secret status media/web', stranger)).state).toBe('failure');
  });
});

describe('rotating a certificate', () => {
  test('renews it, and verifies the next revision', async () => {
    const opened = harness();
    const card = await opened.ask('secret rotate media/web --reason planned');
    expect(card.state).toBe('success');
    expect(card.title).toBe('Renewed certificate media/web');
    expect(opened.certificates.renewed).toEqual(['media/web']);
  });

  test('reports the issuer’s refusal, and that the old certificate stays in use', async () => {
    const { certificates, ask } = harness();
    certificates.outcomes.set('media/web', { state: 'failed', reason: 'Failed', message: 'no order' });
    certificates.issuerMessage = 'rate limited';
    const card = await ask('secret rotate web');
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain('Its CertificateRequest reports “rate limited”.');
    expect(wordsOf(card)).toContain('stays in use until it expires');
  });

  test('is refused if the issuer is not ready, or an issuance is in progress', async () => {
    const { certificates, ask } = openHarness();
    expect(wordsOf(await ask('secret rotate media/web'))).toContain('doesn’t exist');
    certificates.known.push({ ...issuer, ready: { status: 'False', reason: 'Down', message: '' } });
    expect(wordsOf(await ask('secret rotate media/web'))).toContain('is not Ready (Down)');
    certificates.add(certificate('media/web', { issuing: { now: true, reason: '', message: 'soon' } }));
    expect(wordsOf(await ask('secret rotate media/web'))).toContain(
      'The certificate is already being issued',
    );
    expect(certificates.renewed).toEqual([]);
  });

  test('is refused shortly after issuance, even though Let’s Encrypt backdates by an hour', async () => {
    const opened = openHarness({ settings: { pauseSeconds: 600 } });
    opened.certificates.known.push(issuer);
    const notBefore = new Date(Date.now() - 3_600_000).toISOString();
    opened.certificates.add(certificate('media/web', { notBefore }));
    opened.certificates.requestedAt = new Date().toISOString();
    expect(wordsOf(await opened.ask('secret rotate media/web'))).toContain(
      'the minimum interval between renewals is 10 min',
    );
    // The issuer's clock is ahead of the bot's.
    opened.certificates.requestedAt = new Date(Date.now() + 3_600_000).toISOString();
    expect((await opened.ask('secret rotate media/web')).state).toBe('success');
  });

  test('rejects options for generating a value', async () => {
    expect(wordsOf(await harness().ask('secret rotate media/web --length 20'))).toContain(
      'cert-manager generates this certificate, so you can’t specify length',
    );
  });

  test('requires the rotate permission', async () => {
    const { ask, certificates } = harness();
    expect((await ask('secret rotate media/web', syncPerson)).state).toBe('failure');
    expect(certificates.renewed).toEqual([]);
    expect((await ask('secret rotate media/web', admin)).state).toBe('success');
  });
});

test('a freeze blocks the renewal of only the certificates in its scope', async () => {
  const { ask } = harness();
  await ask('secret freeze home --reason moving');
  expect((await ask('secret rotate media/web')).state).toBe('success');
  await ask('secret freeze media --reason moving');
  expect((await ask('secret rotate media/web')).state).toBe('failure');
});
