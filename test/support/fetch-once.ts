/**
 * Sends a request to one of the bot's servers, and closes the connection. Those servers close idle connections, so in a
 * process that has stalled, a request on a reused one can be reset.
 */
export function fetchOnce(
  url: string,
  init: Omit<RequestInit, 'headers'> & { readonly headers?: Record<string, string> } = {},
): Promise<Response> {
  return fetch(url, { ...init, headers: { ...init.headers, connection: 'close' } });
}
