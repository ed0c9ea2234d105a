import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { doctorCard } from '../../../../commands/vault/doctor/cards.ts';
import { runChecks } from '../../../../commands/vault/doctor/run-checks.ts';
import { startClustersWorld } from '../../../../playground/clusters/world.ts';
import { grants } from '../../../../playground/configuration.ts';
import { startNetworkLink } from '../../../../playground/network-link.ts';
import { openDoctorSession } from '../../../../src/app/doctor/doctor.ts';
import { findingInCluster } from '../../../../src/app/doctor/labels.ts';
import { botCommand } from '../../../../src/core/cards/bot-command.ts';
import { plainText } from '../../../../src/core/cards/card.ts';
import { shell } from '../../../../src/core/cards/shell-command.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { call, vaultStore } from '../../adapters/cluster.ts';

async function startWorld(options = {}) {
  const world = await startClustersWorld(options);
  onTestFinished(() => world.close());
  return world;
}

async function examine(world, sections = {}) {
  const text = stringify({ ...world.configuration, slack: undefined, ...sections });
  const loaded = readConfiguration(text, 'chatelaine.yaml', { env: {}, readFile: () => '', terminal: true });
  const session = await openDoctorSession({ loaded, clock: systemClock, log: silentLog, version: '1' }, []);
  onTestFinished(() => session.close());
  const areas = ['Configuration', 'Vault', 'Kubernetes'];
  return runChecks(
    session.inspectors.filter(({ area }) => areas.includes(area)),
    call(40_000),
  );
}

const errorsIn = (findings, cluster) =>
  findings.filter((each) => each.state === 'error' && each.cluster === cluster).map(({ what }) => what);

async function aliasOf(url) {
  const link = await startNetworkLink(Number(new URL(url).port));
  onTestFinished(() => link.close());
  return `http://127.0.0.1:${link.port}`;
}

test('names each broken cluster with its own problem', async () => {
  const world = await startWorld({ clusters: 7 });
  const [rejected, unreachable, noOperator, noPolicy, duplicate, healthy] = world.remotes;
  writeFileSync(rejected.connection.tokenFile, 'wrong');
  unreachable.link.cut('refused');
  noOperator.kubernetes.faults.missingGroups.add('external-secrets.io').add('secrets.hashicorp.com');
  noPolicy.kubernetes.faults.noAdmissionPolicy = true;
  const { server, tokenFile } = world.configuration.kubernetes;
  const alias = { server: await aliasOf(server), tokenFile };
  const clusters = world.clusterEntries.map((each) =>
    each.name === duplicate.name ? { ...each, ...alias } : each,
  );
  const findings = await examine(world, { clusters, grants });
  expect(errorsIn(findings, rejected.name)).toEqual(['the API server rejected the bot’s token']);
  expect(errorsIn(findings, unreachable.name)).toEqual([expect.stringMatching(/^the API server /)]);
  expect(errorsIn(findings, noOperator.name)).toEqual(['External Secrets is not installed']);
  expect(errorsIn(findings, noPolicy.name)).toEqual([expect.stringContaining('policy is not enforced')]);
  expect(errorsIn(findings, duplicate.name)).toEqual([
    'the configured API server is already used for cluster production, so staging-5 is ignored',
  ]);
  expect([...errorsIn(findings, healthy.name), ...errorsIn(findings, 'production')]).toEqual([]);
  const leases = findings.filter(({ what }) => what.startsWith('Leases can be written'));
  expect(leases.map(({ cluster }) => cluster)).toEqual(['production']);
  const lines = JSON.stringify(doctorCard(findings, false).lines);
  expect(lines).toContain('✗ Kubernetes in staging: the API server rejected the bot’s token');
  expect(lines).toMatch(/some clusters or mounts aren’t covered by any grant.*cluster staging, /);
}, 60_000);

test('finds a second entry for one Vault, and a store of a Vault that its cluster doesn’t list', async () => {
  const world = await startWorld({ shape: 'vault-per-cluster' });
  const provider = { vault: { ...vaultStore.spec.provider.vault, server: world.vault.url } };
  world.remotes[0].kubernetes.put({ ...vaultStore, metadata: { name: 'central' }, spec: { provider } });
  const [staging] = world.configuration.vaults;
  const again = { ...staging, name: 'again', address: await aliasOf(staging.address), knownAs: [] };
  const findings = await examine(world, {
    vaults: [staging, again],
    clusters: [world.clusterEntries[0], { name: 'production', local: true, vaults: ['production', 'again'] }],
  });
  expect(errorsIn(findings, 'staging')).toEqual([
    expect.stringContaining('Vault production, which isn’t configured for this cluster'),
  ]);
  expect(findings.filter(({ vault }) => vault === 'again').map(({ what }) => what)).toEqual([
    'the Vaults named “again” and “staging” are the same server, so the bot ignores “again”',
  ]);
  expect(findings).toContainEqual(expect.objectContaining({ vault: 'staging', state: 'ok' }));
});

test('accepts clusters that each read only one of the mounts, and repeats no finding', async () => {
  const findings = await examine(await startWorld({ shape: 'mount-per-cluster' }));
  expect([...errorsIn(findings, 'staging'), ...errorsIn(findings, 'production')]).toEqual([]);
  const keys = findings.map(({ cluster, what, evidence }) => `${cluster} ${what} ${evidence}`);
  expect(keys).toEqual([...new Set(keys)]);
  const unverifiable = findings.filter(({ what }) => what.includes('in-cluster URL'));
  expect(unverifiable.map(({ cluster }) => cluster)).toEqual(['staging']);
});

test('finds a store of a mount that its cluster doesn’t list', async () => {
  const world = await startWorld({ shape: 'mount-per-cluster' });
  world.remotes[0].kubernetes.put({ ...vaultStore, metadata: { name: 'central' } });
  const found = (await examine(world)).filter(({ what }) => what.includes('this cluster doesn’t list'));
  expect(found).toMatchObject([{ cluster: 'staging', what: expect.stringContaining('mount kv') }]);
});

test('suggested commands select the cluster', () => {
  const fix = [
    shell`helm get manifest bot | kubectl apply -f -`,
    ', ',
    botCommand('secret sync', { target: 'media/jellyfin' }),
  ];
  expect(plainText(findingInCluster({ evidence: '', fix }, 'staging').fix)).toBe(
    'helm --kube-context staging get manifest bot | kubectl --context staging apply -f -, /secret sync staging:media/jellyfin',
  );
});
