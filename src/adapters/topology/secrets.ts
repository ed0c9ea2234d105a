/** Works out from the ExternalSecrets which key in Vault each entry of a Secret holds. */

import { z } from 'zod';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import type { KeyName } from '../../core/names/names.ts';
import {
  type Parts,
  type SecretContent,
  type StoredKey,
  unknownText,
  type WholeRead,
} from '../../core/ports/topology.ts';
import { upperSnakeCase } from '../../core/text.ts';
import { applyRenaming, type Renaming } from '../external-secrets/effects/rewrite.ts';
import { objectOf, unchanged } from '../external-secrets/effects/traced-value.ts';
import { parseSecret, type Reference, type SecretSummary } from '../external-secrets/external-secret.ts';
import { parseKey } from '../external-secrets/names.ts';
import { definesKeys, SecretTemplate } from '../external-secrets/template/template.ts';
import { settingsInText } from './config-files.ts';
import type { Locate, Place, VaultAccess } from './stores.ts';
import { renderTemplate } from './template.ts';

export interface SecretSpec {
  readonly summary: SecretSummary;
  readonly template: SecretTemplate | undefined;
}

const Templated = z.object({ spec: z.object({ target: z.object({ template: SecretTemplate }) }) });

export function readSecretSpec(object: unknown): SecretSpec | undefined {
  const summary = parseSecret(object);
  if (summary === undefined || summary.targetKind !== undefined) return undefined;
  const template = summary.templateTexts && Templated.safeParse(object).data?.spec.target.template;
  return { summary, template };
}

/** The entries of a Secret or a ConfigMap. */
export interface Entries {
  readonly known: ReadonlyMap<string, Parts>;
  /** Set if there may be more. Returns an entry that something else names. */
  readonly other?: ((name: string) => Parts) | undefined;
}

export const unknownEntries: Entries = { known: new Map(), other: () => unknownText };

export function entryOf({ known, other }: Entries, name: string): Parts {
  return known.get(name) ?? other?.(name) ?? unknownText;
}

export interface Secrets {
  entriesOf(namespace: string, secret: string): Entries;
  /** Includes the keys that were found by asking for an entry, so call it last. */
  contents(): readonly SecretContent[];
  readonly unlistedPaths: number;
}

type KeyLists = ReadonlyMap<string, readonly KeyName[] | undefined>;

export async function openSecrets(
  specs: readonly SecretSpec[],
  locate: Locate,
  { listKeys, now }: VaultAccess,
): Promise<Secrets> {
  const whole = specs.flatMap(({ summary: { references, name } }) =>
    references.flatMap(
      (each) => (each.how === 'extract' && locate(each.store, name.namespace, each.key)) || [],
    ),
  );
  const places = [...new Map(whole.map((place) => [nameOf(place), place]))];
  const lists: KeyLists = new Map(
    await mapConcurrently(places, 8, async ([name, { mount, path }]) => [
      name,
      await listKeys?.(mount, path),
    ]),
  );
  const readers = specs.map((spec) => new SecretReader(spec, locate, lists, now));
  const byTarget = Map.groupBy(readers, ({ target }) => target);
  return {
    entriesOf(namespace, secret) {
      const all = (byTarget.get(`${namespace}/${secret}`) ?? []).map(({ entries }) => entries);
      if (all.length < 2) return all[0] ?? unknownEntries;
      return { ...unknownEntries, known: new Map(all.flatMap(({ known }) => [...known])) };
    },
    contents: () => readers.map((each) => each.content()),
    unlistedPaths: [...lists.values()].filter((keys) => keys === undefined).length,
  };
}

function nameOf({ mount, path }: Place): string {
  return `${mount}/${path}`;
}

/** A `dataFrom` entry whose keys are unknown. It has no place if it is a query, a generator or another store. */
interface OpenSource extends Renaming {
  readonly place?: Place | undefined;
  readonly isProven?: boolean;
}

class SecretReader {
  readonly target: string;
  readonly entries: Entries;
  readonly #summary: SecretSummary;
  readonly #now: number;
  readonly #keys = new Map<string, StoredKey>();
  readonly #inputs = new Map<string, Parts>();
  readonly #open: OpenSource[];
  readonly #wholeReads: WholeRead[] = [];

  constructor({ summary, template }: SecretSpec, locate: Locate, lists: KeyLists, now: number) {
    this.#summary = summary;
    this.#now = now;
    this.target = `${summary.name.namespace}/${summary.targetSecret}`;
    this.#open = [...(summary.generatorSources ?? [])];
    // `data` takes precedence over `dataFrom`.
    const ordered = summary.references.toSorted(
      (a, b) => Number(a.how === 'data') - Number(b.how === 'data'),
    );
    for (const each of ordered) {
      const place = each.how === 'find' ? undefined : locate(each.store, summary.name.namespace, each.key);
      if (place && each.how !== 'find')
        this.#wholeReads.push({ ...place, under: parseKey(each.property ?? '') });
      this.#add(each, place, place && lists.get(nameOf(place)));
    }
    this.entries = this.#applyTemplate(template);
  }

  content(): SecretContent {
    const { namespace, name } = this.#summary.name;
    const settings = [...this.entries.known].flatMap(([entry, value]) => [
      { name: entry, value },
      ...settingsInText(entry, value),
    ]);
    return {
      namespace,
      reader: `${namespace}/${name}`,
      keys: [...this.#keys.values()],
      wholeReads: this.#wholeReads,
      settings,
    };
  }

  #add(reference: Reference, place: Place | undefined, keys: readonly KeyName[] | undefined): void {
    if (reference.how === 'find') {
      this.#open.push(reference);
      return;
    }
    const { how, secretKey = '', property, decoding } = reference;
    const isProven = provesAccess(this.#summary, reference, this.#now);
    const read = (key = ''): Parts => {
      const stored = this.#record(place, key, { isProven });
      return decoding === undefined && stored !== undefined ? [stored] : [{ from: stored ? [stored] : [] }];
    };
    if (how === 'data') this.#inputs.set(secretKey, read(property));
    else if (property !== undefined) this.#open.push({});
    else if (keys === undefined)
      this.#open.push({ ...reference, place: decoding === undefined ? place : undefined, isProven });
    else for (const key of keys) this.#inputs.set(rename(key, reference) ?? '', read(key));
  }

  #record(
    place: Place | undefined,
    name: string,
    rest: Pick<StoredKey, 'isProven' | 'possiblePaths'>,
  ): StoredKey | undefined {
    const key = parseKey(name);
    if (place === undefined || key === undefined) return undefined;
    const stored = { ...place, key, ...rest };
    this.#keys.set(`${nameOf(place)}/${key}`, stored);
    return stored;
  }

  /** Returns the value that a template, or a Secret without one, gets under this name. */
  #input(name: string): Parts {
    const known = this.#inputs.get(name);
    if (known !== undefined) return known;
    const sources = this.#open.flatMap((source) => {
      const key = originalName(name, source);
      return key === undefined ? [] : { ...source, key };
    });
    // Only the other source's rewrite explains the name's prefix.
    if (sources.some(({ place, key }) => place === undefined && key !== name)) return unknownText;
    const ours = sources.flatMap(({ place, ...source }) => (place ? { ...source, place } : []));
    const likely = ours.find(({ place }) => isNamedAfter(name, place)) ?? ours[0];
    if (likely === undefined) return unknownText;
    const paths = ours.flatMap(({ place }) => (place.mount === likely.place.mount ? place.path : []));
    const stored = this.#record(likely.place, likely.key, {
      isProven: ours.every(({ isProven }) => isProven),
      possiblePaths: sources.length > 1 ? [...new Set(paths)] : undefined,
    });
    return stored === undefined ? unknownText : [stored];
  }

  #applyTemplate(template: SecretTemplate | undefined): Entries {
    const input = (name: string): Parts => this.#input(name);
    const keepsInputs = template?.mergePolicy === 'Merge' || !definesKeys(template);
    const rendered = Object.entries(template?.data ?? {}).map(
      ([name, text]) => [name, renderTemplate(text, input)] as const,
    );
    const known = new Map([...(keepsInputs ? this.#inputs : []), ...rendered]);
    known.delete('');
    if (template?.templateFrom.length) return { ...unknownEntries, known };
    return { known, other: keepsInputs && this.#open.length > 0 ? input : undefined };
  }
}

/** Twice the default refresh interval. */
const maxSyncAgeMs = 2 * 3_600_000;

/**
 * Threat: a team names a path that its store may not read, or points its own store elsewhere for one sync. An
 * ExternalSecret also stays Ready after it has lost access, until it next tries to sync, which may be never.
 */
function provesAccess(summary: SecretSummary, { store }: Reference, now: number): boolean {
  const { ready, isCurrent, refreshPolicy, refreshInterval, refreshTime = '' } = summary;
  // An interval of zero means a single sync.
  const isPeriodic = refreshPolicy === 'Periodic' && /[1-9]/.test(refreshInterval);
  const isRecent = isPeriodic && now - Date.parse(refreshTime) <= maxSyncAgeMs;
  return ready.status === 'True' && isCurrent && isRecent && store.kind === 'ClusterSecretStore';
}

function rename(key: string, renaming: Renaming): string | undefined {
  const { fields } = applyRenaming(objectOf(new Map([[key, unchanged]])), renaming);
  return [...(fields?.keys() ?? [])][0];
}

/** Only a rewrite that adds a prefix can be reversed. */
function originalName(name: string, source: Renaming): string | undefined {
  if (source.rewrite === undefined) return name;
  const ends = [...name.matchAll(/[_.-]/g)].slice(0, 4).map(({ index }) => name.slice(index + 1));
  return ends.find((each) => rename(each, source) === name);
}

function isNamedAfter(name: string, { path }: Place): boolean {
  return upperSnakeCase(name).includes(upperSnakeCase(path.slice(path.lastIndexOf('/') + 1)));
}
