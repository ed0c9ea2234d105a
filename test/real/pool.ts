/** A pool of resources that have one user at a time. Callers wait until a resource is free. */
export class Pool<T> {
  readonly #free: T[] = [];
  readonly #waiting: ((one: T) => void)[] = [];

  add(one: T): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#free.push(one);
    else next(one);
  }

  /** Runs a function with one resource, and always returns the resource to the pool. */
  async use<R>(work: (one: T) => Promise<R>): Promise<R> {
    const one = this.#free.pop() ?? (await new Promise<T>((resolve) => this.#waiting.push(resolve)));
    try {
      return await work(one);
    } finally {
      this.add(one);
    }
  }
}
