/** Reads the name of the secret that a pull request is for. */

import { errorBeforeChange } from '../../core/errors.ts';
import { locateName, nameInView, noFocus } from '../../core/names/locate.ts';
import { Namespace, type PlainObjectName, ResourceName } from '../../core/names/names.ts';
import type { ViewName } from '../../core/ports/fleet.ts';

/**
 * Parses a name such as `media/jellyfin`. A cluster prefix (`staging:`) is accepted and removed if it names the
 * cluster that the pull request is for. Throws bad-argument.
 */
export function parseTarget(text: string, view?: ViewName): PlainObjectName {
  const plain = nameInView(view ?? noFocus, locateName(noFocus, text));
  const [namespace = '', name = '', ...rest] = plain.split('/');
  const parsed = { namespace: Namespace.safeParse(namespace), name: ResourceName.safeParse(name) };
  if (rest.length === 0 && parsed.namespace.success && parsed.name.success) {
    return { namespace: parsed.namespace.data, name: parsed.name.data };
  }
  throw errorBeforeChange({
    code: 'bad-argument',
    activity: 'planning a new secret',
    problem: describeInvalid(plain.split('/')),
    next: 'Use a name such as `media/jellyseerr`, with only lowercase letters, digits and hyphens.',
    unknownNames: { words: [text, plain], form: 'manifest' },
  });
}

/** It doesn't repeat the text, which may be a value that someone typed by mistake. */
function describeInvalid(parts: readonly string[]): string {
  if (parts.length !== 2 || parts.includes('')) return 'a new secret needs a namespace and a name';
  return `the part ${Namespace.safeParse(parts[0]).success ? 'after' : 'before'} the slash is not a valid Kubernetes name`;
}
