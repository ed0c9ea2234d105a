/** Tells a waiting user how far a long read has come. */

export interface Progress {
  /** Shows a line until the caches are filled, which takes seconds in a large cluster. Only in a terminal. */
  readonly whileLoading: (loading: Promise<unknown>) => Promise<void>;
  /** Reports how many of the Vault paths have been read. */
  readonly onRead: (done: number, total: number) => void;
  /** Removes the line, before the answer is printed. */
  readonly clear: () => void;
}

/** Fewer paths take about a second. */
const minPaths = 500;

const redrawEvery = 100;

const eraseLine = '\r\u001b[K';

/** `write` goes to standard error. A terminal gets a line that is redrawn, and a file or pipe gets it once. */
export function openProgress(write: (text: string) => void, redraws: boolean): Progress {
  let isShown = false;
  return {
    async whileLoading(loading) {
      if (redraws) write('Reading the cluster…');
      await loading;
      if (redraws) write(eraseLine);
    },
    onRead(done, total) {
      if (total <= minPaths || (isShown && (!redraws || done % redrawEvery !== 0))) return;
      isShown = true;
      write(
        redraws ? `${eraseLine}Reading Vault paths: ${done} of ${total}` : `Reading ${total} Vault paths…\n`,
      );
    },
    clear() {
      if (isShown && redraws) write(eraseLine);
      isShown = false;
    },
  };
}
