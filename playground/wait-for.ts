/** Polls until a condition is met. */

/** Checks a condition every 20 ms until it is true. On timeout, throws an error that mentions `what`. */
export async function waitFor(
  holds: () => boolean | Promise<boolean>,
  what: string,
  deadlineMs: number,
): Promise<void> {
  const end = performance.now() + deadlineMs;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`waited ${deadlineMs} ms for ${what}`);
    await new Promise((resolve) => {
      setTimeout(resolve, 20);
    });
  }
}
