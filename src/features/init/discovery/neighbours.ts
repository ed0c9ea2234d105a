/** Finds the settings that belong to a password, such as `DB_HOST` for `DB_PASSWORD`. */

import { markParts, type Setting } from '../../../core/ports/topology.ts';
import { upperSnakeCase } from '../../../core/text.ts';

export interface NamedSetting extends Setting {
  /** The name in upper snake case, with `PGHOST` as `PG_HOST`. */
  readonly words: string;
}

export function toWords(name: string): string {
  return upperSnakeCase(name)
    .replace(/(^|_)(PG|DB|REDIS)(?=PASS|HOST|USER|PORT|NAME|DATABASE|SSL|ENGINE)/, '$1$2_')
    .replace(/(^|_)(API|CLIENT|ACCESS|SECRET)(KEY|SECRET|ID|TOKEN)(?=_|$)/g, '$1$2_$3');
}

export const passwordSuffix = /(?:^|_)(?:PASS(?:WORD|WD)?|PWD?)$/;

/** The names of one kind of setting, after the stem that they share with the password. */
export interface Suffix {
  readonly pattern: RegExp;
  /** Set if several logins at one server share the setting. */
  readonly isShared?: true | undefined;
}

export function suffix(names: string, isShared?: true): Suffix {
  return { pattern: new RegExp(`^(?:${names})$`), isShared };
}

export class Neighbours {
  readonly #settings: readonly NamedSetting[];
  readonly #stem: string;
  readonly #isRelated: (stem: string) => boolean;
  #stemsOfSecrets: ReadonlySet<string> | undefined;

  /** `isRelated` says whether another stem may mean the same server, as `POSTGRES` may for `DB`. */
  constructor(settings: readonly NamedSetting[], stem: string, isRelated: (stem: string) => boolean) {
    this.#settings = settings;
    this.#stem = stem;
    this.#isRelated = isRelated;
  }

  /** Returns the setting with the same stem, or else the only related one. */
  find(wanted: Suffix): NamedSetting | undefined {
    return this.findExact(wanted) ?? this.#findRelated(wanted);
  }

  /** Prefers a setting with the same stem, whichever of the suffixes it has. */
  findFirst(wanted: readonly Suffix[]): NamedSetting | undefined {
    return [
      ...wanted.map((each) => this.findExact(each)),
      ...wanted.map((each) => this.#findRelated(each)),
    ].find(Boolean);
  }

  findExact({ pattern }: Suffix): NamedSetting | undefined {
    const start = this.#stem === '' ? '' : `${this.#stem}_`;
    return this.#settings.findLast(
      ({ words, value }) =>
        value.length > 0 && words.startsWith(start) && pattern.test(words.slice(start.length)),
    );
  }

  #findRelated({ pattern, isShared }: Suffix): NamedSetting | undefined {
    const isOurs = (stem: string): boolean =>
      (isShared === true && this.#stem.startsWith(`${stem}_`)) ||
      (this.#isRelated(stem) && !this.#hasOwnSecret(stem));
    const found = this.#settings.filter(
      ({ words, value }) =>
        value.length > 0 &&
        [...`_${words}`.matchAll(/_/g)].some(
          ({ index }) => pattern.test(words.slice(index)) && isOurs(words.slice(0, Math.max(index - 1, 0))),
        ),
    );
    return new Set(found.map(({ value }) => markParts(value).text)).size === 1 ? found[0] : undefined;
  }

  #hasOwnSecret(stem: string): boolean {
    this.#stemsOfSecrets ??= new Set(
      this.#settings.flatMap(({ words }) => secretName.exec(words)?.[1] ?? []),
    );
    return this.#stemsOfSecrets.has(stem);
  }
}

const secretName = /^(.+?)_(?:PASS(?:WORD|WD)?|CLIENT_SECRET|SECRET_(?:ACCESS_)?KEY)$/;
