/** The client for the playground's page server. */

const token = document.querySelector('meta[name=playground-token]').content;

/** Fetches the data that doesn't change while the page is open. */
export async function readWorld() {
  const response = await fetch('world');
  return response.json();
}

/**
 * Performs a user action and returns its result. Throws the server's error message if it fails.
 * @param {'say' | 'press' | 'suggest' | 'submit' | 'close' | 'shortcut' | 'home' | 'switch' | 'run' | 'pull' | 'read' | 'edit'} act
 */
export async function perform(act, fields) {
  const response = await fetch(`do/${act}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'x-playground-token': token },
    body: JSON.stringify(fields),
  });
  const answer = await response.json();
  if (!answer.ok) throw new Error(answer.problem);
  return answer.seen;
}

/** Subscribes to the changes that a user can see. Returns a function that unsubscribes. */
export function follow(user, listeners) {
  const source = new EventSource(`events?user=${encodeURIComponent(user)}`);
  for (const [event, listener] of Object.entries(listeners)) {
    if (event === 'lost' || event === 'open') continue;
    source.addEventListener(event, (message) => listener(JSON.parse(message.data)));
  }
  source.addEventListener('open', () => listeners.open());
  source.addEventListener('error', () => listeners.lost());
  return () => source.close();
}
