/** Renders links so that none of them leads outside this machine. */

import { h } from './dom.js';

const loopbackHosts = ['127.0.0.1', 'localhost', '[::1]'];

/**
 * Creates a link, with its target in `data-url`. Only a loopback URL goes into `href`. Cancelling clicks would not be
 * enough for other URLs, because a middle click or the context menu would still open them.
 */
export function linkTo(target, attributes, text) {
  const url = URL.canParse(target) ? new URL(target) : undefined;
  const common = { ...attributes, 'data-url': url?.href ?? target };
  if (['http:', 'https:'].includes(url?.protocol) && loopbackHosts.includes(url.hostname)) {
    return h('a', { ...common, href: url.href, target: '_blank', rel: 'noopener noreferrer' }, text);
  }
  const title = `${target} (the playground doesn’t open external sites)`;
  return h('a', { ...common, href: '#', title, onclick: (event) => event.preventDefault() }, text);
}
