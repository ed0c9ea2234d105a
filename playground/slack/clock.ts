/** The time by which the mock Slack enforces its limits on the app. */

export interface SlackClock {
  monotonic(): number;
  /** Calls `expire` after this many milliseconds. Returns a function that cancels it. */
  startTimer(milliseconds: number, expire: () => void): () => void;
}

export const realClock: SlackClock = {
  monotonic: () => performance.now(),
  startTimer(milliseconds, expire) {
    const timer = setTimeout(expire, milliseconds);
    return () => clearTimeout(timer);
  },
};
