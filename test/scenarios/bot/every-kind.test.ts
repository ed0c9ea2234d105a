import { expect, test } from 'vitest';
import { commands } from '../../../commands/index.ts';
import { ask } from './ask.ts';
import { addApp, appFile, said, startWorld, waitFor } from './sops-world.ts';

/* Runs every command that takes a name on each kind of secret. Each works, or refuses with a step that works. */

const kinds = {
  vault: { name: 'media/sonarr', key: 'SONARR_API_KEY' },
  file: { name: 'media/tunnel', key: 'token' },
  certificate: { name: 'network/envoy-gateway', key: '' },
};

const refused = /Nothing (?:was|is) (?:changed|frozen)[.:]/;
const notFrozen = /Couldn’t find a freeze/;
const inGit = /is stored in Git, and this command only works/;
const certificate = /is a certificate, and this command doesn’t work/;

/** Each row has the arguments, and the refusal for Vault, a file and a certificate. Without one, the command works. */
const table = {
  adopt: ['NAME password', /available keys/, inGit, certificate],
  classify: ['NAME', undefined, inGit, certificate],
  dismiss: ['NAME --kind expiring --reason test', /no such open item/, inGit, certificate],
  freeze: ['NAME --reason test'],
  get: ['NAME', undefined, inGit, certificate],
  history: ['NAME', undefined, inGit, certificate],
  leaked: ['NAME'],
  list: ['NAMESPACE'],
  new: ['NAME more'],
  policy: ['NAME KEY --every 90d', undefined, inGit, certificate],
  remove: ['NAME'],
  revoke: ['NAME', /No replaced credential/, inGit, certificate],
  revoked: ['NAME KEY', /waiting to be revoked/, inGit, certificate],
  rotate: ['NAME KEY'],
  set: ['NAME KEY', undefined, undefined, certificate],
  status: ['NAME'],
  sync: ['NAME', undefined, inGit, certificate],
  thaw: ['NAME', notFrozen, notFrozen, notFrozen],
  todo: ['NAMESPACE'],
  undo: ['NAME', /--version N/, /has no record of one/, certificate],
  uses: ['NAME', undefined, undefined, certificate],
};

/** Its target is a role in Vault. */
const withoutSecret = ['secret lease'];

test('the table has every command that takes a name', () => {
  const named = commands.filter(
    ({ name, positional }) =>
      name.startsWith('secret ') && positional.length > 0 && !withoutSecret.includes(name),
  );
  expect(Object.keys(table).map((each) => `secret ${each}`)).toEqual(
    named.map(({ name }) => name).toSorted(),
  );
});

function asDryRun(line: string): string {
  const command = commands.find(({ name }) => line.startsWith(`/${name} `));
  return command && 'dryRun' in command.args.shape ? `${line} --dry-run` : line;
}

test.each(Object.keys(kinds).map((kind, column) => [kind, column]))(
  'every command on a %s',
  async (kind, column) => {
    const world = await startWorld();
    await addApp(world);
    const { name, key } = kinds[kind];
    for (const [command, [args, ...refusals]] of Object.entries(table)) {
      const filled = args.replace('NAMESPACE', name.split('/')[0]).replace('NAME', name).replace('KEY', key);
      const line = asDryRun(`/secret ${command} ${filled}`);
      const { text } = await ask(world, line);
      expect.soft(text, line).not.toMatch(/no secret with that name|None of the secrets/);
      const refusal = refusals[column];
      expect.soft(refused.test(text), `${line}\n${text}`).toBe(refusal !== undefined);
      if (refusal === undefined) continue;
      expect.soft(text, line).toMatch(refusal);
      for (const [step] of text.matchAll(/\/secret (?:status|rotate) [\w/-]+(?: token)?/g))
        expect.soft((await ask(world, asDryRun(step))).text, `${step} after ${line}`).not.toMatch(refused);
    }
  },
);

test('a file’s own name means the file to every command, and a workload’s name asks', async () => {
  const world = await startWorld();
  await addApp(world);
  const { kubernetes } = world;
  const deployment = kubernetes.object('Deployment', 'media', 'tunnel');
  const { template } = deployment.spec;
  const fromVault = kubernetes.object('ExternalSecret', 'media', 'sonarr').spec.target?.name ?? 'sonarr';
  const specWith = (secrets) => {
    const envFrom = secrets.map((name) => ({ secretRef: { name } }));
    const containers = [{ ...template.spec.containers[0], envFrom }];
    return { ...deployment.spec, template: { ...template, spec: { containers } } };
  };
  for (const name of ['plain', 'tunnel', 'edge'])
    kubernetes.put({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { namespace: 'media', name },
      spec: specWith(name === 'plain' ? [fromVault] : ['tunnel', fromVault]),
    });
  await waitFor(() => kubernetes.object('Deployment', 'media', 'edge').status?.readyReplicas, 'the pod');
  for (const command of ['status', 'uses', 'history', 'sync', 'undo', 'rotate']) {
    const answer = await said(world, `${command} media/tunnel`);
    expect(answer.includes('sonarr'), command).toBe(['history', 'sync', 'undo'].includes(command));
    expect(await said(world, `${command} media/edge`), command).toContain('media/tunnel, media/sonarr');
  }
  expect(await said(world, 'uses media/edge SONARR_API_KEY')).toContain('media/sonarr');
  expect(await said(world, 'undo media/tunnel')).toContain(`Specify one of: ${appFile}, media/sonarr`);
  expect(await said(world, `undo ${appFile}`)).toContain('has no record of one');
  world.gitHost.faults.down = true;
  const rotate = (name) => said(world, `rotate media/${name} SONARR_API_KEY --dry-run`);
  expect(await rotate('edge')).toMatch(/may come from a SOPS file[^]*specify media\/sonarr/);
  for (const name of ['sonarr', 'plain']) expect(await rotate(name), name).not.toMatch(refused);
  expect(await said(world, 'history media/edge')).not.toMatch(refused);
  expect(await said(world, 'history media/sonarr')).not.toContain('SOPS');
});
