/** A map from a key to a set of strings. */

/**
 * Most keys have a single value, which is stored without a Set. Ten thousand Sets would use more memory than the data
 * that they index.
 */
export class MultiMap {
  readonly #entries = new Map<string, string | Set<string>>();

  add(key: string, value: string): void {
    const values = this.#entries.get(key);
    if (values === undefined || values === value) this.#entries.set(key, value);
    else if (typeof values === 'string') this.#entries.set(key, new Set([values, value]));
    else values.add(value);
  }

  delete(key: string, value: string): void {
    const values = this.#entries.get(key);
    if (values === value) this.#entries.delete(key);
    else if (values instanceof Set && values.delete(value) && values.size === 0) this.#entries.delete(key);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  keys(): Iterable<string> {
    return this.#entries.keys();
  }

  get(key: string): Iterable<string> {
    const values = this.#entries.get(key) ?? [];
    return typeof values === 'string' ? [values] : values;
  }
}
