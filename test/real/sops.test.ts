import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { chooseRule } from '../../src/adapters/clients/sops/rules.ts';
import { createEncrypter } from '../../src/adapters/clients/sops/write-secret.ts';
import { systemClock } from '../../src/core/clock.ts';
import { KeyName, Namespace, ResourceName } from '../../src/core/names/names.ts';
import { SecretValue } from '../../src/core/secret-value.ts';
import { findLeaks } from '../scenarios/bot/find-leaks.ts';
import { isFullRun } from '../support/sample.ts';
import { encryptDocument } from '../support/sops-document.ts';
import { casesOf, selections } from '../unit/adapters/clients/sops/arbitrary-document.ts';
import { byValue } from '../unit/adapters/clients/sops/compare-documents.ts';
import { makeKey, makeRule } from '../unit/adapters/clients/sops/make-rule.ts';
import { decryptMany, toBeSent } from './decrypt-many.ts';
import { decrypt, encrypt, runSops } from './servers/sops.ts';

const surroundings = { random: randomBytes, clock: systemClock };
const [key, other] = await Promise.all([makeKey(), makeKey()]);
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-sops-'));
});

afterAll(async () => {
  await rm(folder, { recursive: true, force: true });
});

const documents = isFullRun ? 1020 : 180;

describe('the sops CLI', () => {
  test(`decrypts ${documents} random documents correctly under every kind of rule`, async () => {
    const seed = randomBytes(4).readInt32BE();
    // Use equal numbers of each kind, because comment-based rules would be rare in a random sample.
    const numRuns = documents / selections.length;
    const samples = selections.map((selection, index) =>
      fc.sample(casesOf([selection]), { numRuns, seed: seed ^ index }),
    );
    const drawn = (await Promise.all(samples)).flat();
    const files: string[] = [];
    for (const [{ text }, shape] of drawn) {
      files.push(await encryptDocument(text, makeRule([key.recipient], shape), surroundings));
    }
    const { clear, refusal } = await decryptMany(folder, key, files);
    for (const [index, [{ text, content }, shape]] of drawn.entries()) {
      const which = `document ${index} of seed ${seed}, ${JSON.stringify(shape)}:\n${text}`;
      const read = clear[index];
      if (read === undefined) throw new Error(`sops refused ${which}`, { cause: refusal });
      expect(byValue(read), which).toEqual(byValue(toBeSent(content)));
    }
    await rm(join(folder, '.sops.yaml'));
  });

  test('rejects a file whose plaintext part was changed, as it does for its own files', async () => {
    const file = await encryptDocument(
      'kind: Secret\nstringData: {a: b}\n',
      makeRule([key.recipient]),
      surroundings,
    );
    await expect(decrypt(folder, key, file.replace('Secret', 'Other'))).rejects.toThrow(/MAC mismatch/);
  });

  test('chooses the same rule for a path, and produces the same layout', async () => {
    const text = [
      'creation_rules:',
      `  - path_regex: ^talos/.*\\.yaml$\n    age: ${other.recipient}`,
      `  - path_regex: \\.sops\\.ya?ml$\n    encrypted_regex: ^(data|stringData)$\n    age: [${key.recipient}, ${other.recipient}]`,
      `  - age: ${key.recipient}`,
      'stores: {yaml: {indent: 2}}',
    ].join('\n');
    await writeFile(join(folder, '.sops.yaml'), text);
    const plain =
      'apiVersion: v1\nkind: Secret\nmetadata:\n  name: a\nstringData:\n  b: c\n  "10": |\n    d\n    e\n';
    await writeFile(join(folder, 'plain.yaml'), plain);
    for (const path of ['talos/a.sops.yaml', 'kubernetes/talos/a.sops.yml', 'else/b.yaml']) {
      const args = [
        'encrypt',
        '--input-type',
        'yaml',
        '--output-type',
        'yaml',
        '--filename-override',
        path,
        'plain.yaml',
      ];
      const theirs = await runSops(folder, key, args);
      const rule = chooseRule({ path: '.sops.yaml', text }, path);
      const ours = await encryptDocument(plain, rule, surroundings);
      expect(contentOf(ours)).toBe(contentOf(theirs));
      for (const each of [key, other]) {
        expect(theirs.includes(each.recipient)).toBe(rule.recipients.includes(each.recipient));
      }
    }
    await rm(join(folder, '.sops.yaml'));
  });
});

/** Everything except the parts that differ in every file. */
function contentOf(file: string): string {
  return file.slice(0, file.indexOf('\nsops:')).replace(/data:[^,]*,iv:[^,]*,tag:[^,]*,/g, '');
}

describe('a Secret that the bot encrypted', () => {
  const value = randomBytes(24).toString('base64url');
  const path = 'deploy-key.sops.yaml';

  /** The first encrypted value. */
  const sealed = /ENC\[AES256_GCM,data:[^,]*/;

  async function write(): Promise<string> {
    const text = await createEncrypter(surroundings).encryptSecret(
      {
        name: ResourceName.parse('deploy-key'),
        namespace: Namespace.parse('flux-system'),
        type: 'Opaque',
        labels: {},
        values: new Map([
          [KeyName.parse('first'), new SecretValue(value)],
          [KeyName.parse('identity'), new SecretValue(`-----BEGIN-----\n${value}\n-----END-----\n`)],
        ]),
      },
      makeRule([key.recipient]),
    );
    await writeFile(join(folder, path), text);
    return text;
  }

  test('contains no plaintext value until sops decrypts it', async () => {
    const text = await write();
    const searched = { name: 'value', value };
    expect(findLeaks([searched], [{ at: path, text }])).toEqual([]);
    const clear = await runSops(folder, key, ['decrypt', path]);
    expect(clear).toContain(`first: ${value}`);
  });

  test('can be edited with sops, which changes only one line besides its metadata', async () => {
    const before = await write();
    await runSops(folder, key, ['edit', path], `sed -i s/first:.*/first:\\ changed/`);
    const after = await readFile(join(folder, path), 'utf8');
    expect(await decrypt(folder, key, after)).toContain('first: changed\n');
    const [old, now] = [before, after].map((text) => text.slice(0, text.indexOf('\nsops:')).split('\n'));
    expect(now?.filter((line, index) => line !== old?.[index])).toHaveLength(1);
  });

  test('gets a new data key from sops rotate', async () => {
    const before = await write();
    await runSops(folder, key, ['rotate', '-i', path]);
    const after = await readFile(join(folder, path), 'utf8');
    expect(sealed.exec(after)?.[0]).not.toBe(sealed.exec(before)?.[0]);
    expect(await decrypt(folder, key, after)).toContain(`first: ${value}`);
  });

  test('gets another recipient from sops updatekeys', async () => {
    const before = await write();
    await expect(decrypt(folder, other, before)).rejects.toThrow();
    await writeFile(
      join(folder, '.sops.yaml'),
      `creation_rules: [{age: [${key.recipient}, ${other.recipient}]}]`,
    );
    await runSops(folder, key, ['updatekeys', '-y', path]);
    const after = await readFile(join(folder, path), 'utf8');
    expect(await decrypt(folder, other, after)).toContain(`first: ${value}`);
    await rm(join(folder, '.sops.yaml'));
  });

  test('has the same layout that sops would produce', async () => {
    const ours = await write();
    const theirs = await encrypt(folder, key.recipient, await runSops(folder, key, ['decrypt', path]));
    expect(contentOf(ours)).toBe(contentOf(theirs));
  });
});
