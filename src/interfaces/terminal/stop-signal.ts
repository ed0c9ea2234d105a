/** Waits for the signal that asks the process to stop. */

const signals = ['SIGINT', 'SIGTERM'] as const;

/**
 * A second signal within this time is ignored. launcher.ts forwards signals, so one Ctrl-C can arrive twice: from the
 * terminal and from the launcher.
 */
const duplicateWindowMs = 1_000;

/** Resolves to the first SIGINT or SIGTERM. Another signal more than a second later terminates the process at once. */
export async function stopSignal(): Promise<NodeJS.Signals> {
  const { promise, resolve: onSignal } = Promise.withResolvers<NodeJS.Signals>();
  for (const signal of signals) process.on(signal, onSignal);
  const first = await promise;
  setTimeout(() => {
    for (const signal of signals) process.off(signal, onSignal);
  }, duplicateWindowMs).unref();
  return first;
}
