/**
 * Adds a kubeconfig context to suggested kubectl, flux and helm commands, if several clusters are configured.
 * Threat: without a context, a pasted command changes whichever cluster the user's current context selects.
 */

import type { Card, Text } from './card.ts';
import type { ClusterName } from './names.ts';
import { rewriteCode, rewriteTexts, rewriteWords } from './shown-code.ts';

/** Matches one of the programs with its arguments, up to the next command of a pipeline or list. */
const invocation = /(?<=^|[|&] )(kubectl|flux|helm)( [^|&]*)/g;

/** The context is assumed to have the cluster's name. A command that already has a context keeps it. */
function commandWithContext(cluster: ClusterName, command: string): string {
  return command.replace(invocation, (found, program: string, rest: string) => {
    const flag = program === 'helm' ? '--kube-context' : '--context';
    return rest.includes(` ${flag} `) ? found : `${program} ${flag} ${cluster}${rest}`;
  });
}

export function wordsWithContext(cluster: ClusterName, words: string): string {
  return rewriteWords(words, (code) => commandWithContext(cluster, code));
}

/** Like `wordsWithContext`, for advice that is shown as plain text, where kubectl commands may lack backticks. */
export function adviceWithContext(cluster: ClusterName, advice: string): string {
  return advice.replace(/\bkubectl [^`]*/g, (command) => commandWithContext(cluster, command));
}

export function textWithContext(cluster: ClusterName, text: Text): Text {
  return rewriteCode(text, (code) => commandWithContext(cluster, code));
}

/** Returns the card unchanged if `cluster` is undefined. */
export function cardWithContext(cluster: ClusterName | undefined, card: Card): Card {
  return cluster === undefined ? card : rewriteTexts(card, (text) => textWithContext(cluster, text));
}
