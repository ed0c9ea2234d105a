/* The records and journals that a release stored still verify and parse, and still mean the same steps. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { signingKeys } from '../../../playground/configuration.ts';
import { Installation } from './support/installation.ts';
import { hasRecord, journalOf, recordOf, roleOf } from './support/leases.ts';
import { collectRecordFormats, listOperations, type RecordFormat } from './support/product.ts';
import { newestRelease, openRelease, releases } from './support/releases.ts';
import { lostFields } from './support/replaced-fields.ts';

const operations = listOperations();

let collected: ReturnType<typeof collectRecordFormats>;
let installation: Installation;
beforeAll(async () => {
  collected = collectRecordFormats();
  installation = await Installation.open(newestRelease());
  await installation.startBot({ skipLongWaits: true });
});
afterAll(() => {
  collected.stop();
  return installation.close();
});

/** The bot opens some kinds of records only once it is the leader. */
async function formatOf(role: string): Promise<RecordFormat> {
  await expect.poll(() => [...collected.formats.keys()], { timeout: 50_000 }).toContain(role);
  return collected.formats.get(role) as RecordFormat;
}

describe.each(releases)('release $name', (release) => {
  const { keys } = release.read('about');
  const journals = Object.entries(release.read('stored/journals'));
  const leases = Object.entries(release.read('stored/leases')).filter(([, lease]) => hasRecord(lease));

  test.each([...leases, ...journals])('%s verifies and parses without loss', async (_name, lease) => {
    const format = await formatOf(roleOf(lease));
    expect({ record: format.decode(lease, keys) }).toMatchObject({ record: format.upgrade(recordOf(lease)) });
    const otherKeys = { SIGNING_KEYS: 'other-1', TERMINAL_KEYS: 'other-2', AGENT_KEYS: 'other-3' };
    expect(() => format.decode(lease, otherKeys)).toThrow(
      expect.objectContaining({ code: 'record-rejected' }),
    );
  });

  // The samples don't have every optional field, so the schemas are compared too.
  test.each(Object.entries(release.read('stored/record-schemas')))(
    '%s records keep their fields',
    async (role, schema) => {
      expect(lostFields(schema, (await formatOf(role)).schema)).toEqual([]);
    },
  );

  describe.each(Object.entries(release.read('stored/state-schemas')))('the operation %s', (kind, schema) => {
    const operation = operations.get(kind);

    test('keeps the order of its steps, because journals store the index', () => {
      const steps = release.read('steps')[kind] ?? [];
      expect(operation?.steps.slice(0, steps.length)).toEqual(steps);
    });

    test('keeps the fields of its state', () => {
      expect(lostFields(schema, operation?.schema ?? {})).toEqual([]);
    });

    test('parses every stored state without loss', () => {
      const stored = journals.map(([, lease]) => journalOf(lease)).filter((journal) => journal.kind === kind);
      expect(stored).not.toEqual([]);
      for (const { state } of stored)
        expect(operation?.parse(state)).toMatchObject(operation!.upgrade(state));
    });
  });
});

describe('the samples of eeadc3e7 and v0.6.0 to v0.9.0 that a freeze doesn’t record', () => {
  const { evidence, promises, incidents, edit } = JSON.parse(
    openRelease('eeadc3e7').text('stored/states-and-incidents.json'),
  );
  const { offer, waiting, link, restore, unused, parsed } = JSON.parse(
    openRelease('v0.6.0').text('stored/first-values-and-restores.json'),
  );
  const { young, unread, placeholder, write, answers, erased, copy, from } = JSON.parse(
    openRelease('v0.7.0').text('stored/gate-and-unread-paths.json'),
  );
  const receipts = JSON.parse(openRelease('v0.8.0').text('stored/receipts-and-references.json'));
  const { restarts, replaced, provide } = JSON.parse(
    openRelease('v0.9.0').text('stored/restarts-and-own-leaks.json'),
  );

  test.each([
    ...incidents.leases,
    ...[edit, offer, waiting, link].map(({ lease }) => lease),
    ...['memory', 'loss', 'ended', 'confirmation'].map((name) => restore[name]),
    ...[young, unread, write, answers, erased, copy, from].map(({ lease }) => lease),
    ...[copy, from].map((sample) => sample.offer),
    ...['line', 'question', 'generate', 'copy', 'from'].map((name) => receipts[name].wait.lease),
    receipts.question.answer,
    receipts.stuck.lease,
    receipts.choices.offer,
    ...[restarts, replaced, provide].map(({ lease }) => lease),
    ...replaced.more,
  ])('$metadata.name parses without loss', async (lease) => {
    const format = await formatOf(roleOf(lease));
    const keys = { ...signingKeys, AGENT_KEYS: 'unused' };
    expect({ record: format.decode(lease, keys) }).toMatchObject({ record: format.upgrade(recordOf(lease)) });
  });

  test.each(
    [evidence, promises, unused, parsed, placeholder].flatMap(({ journals }) => Object.entries(journals)),
  )('the journal %s parses without loss', (_name, { kind, state }) => {
    expect(operations.get(kind)?.parse(state)).toMatchObject(operations.get(kind)!.upgrade(state));
  });
});
