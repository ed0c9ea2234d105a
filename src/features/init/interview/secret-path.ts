/** Reports how new secrets will be placed, and asks for the Vault path if the existing paths show no pattern. */

import { isWeak, type Score } from '../../../core/leave-one-out.ts';
import { defaultSecretPath, SecretPathTemplate } from '../../../core/names/path-templates.ts';
import type { VaultStore } from '../../../core/ports/survey.ts';
import { describePattern, describeScore } from '../../../repository/naming/vault-paths.ts';
import type { Files } from '../site/applied.ts';
import type { SecretFiles } from '../site/secret-files.ts';
import { learnStorePaths } from '../stores/conventions.ts';
import { type Prompt, skipsOptional } from './prompt.ts';

/** Returns the value for `gitops.secretPath`. Undefined if the bot should follow each secret's neighbours. */
export async function chooseSecretPath(
  prompt: Prompt,
  store: VaultStore | undefined,
  files: Files,
): Promise<string | undefined> {
  const { score, pattern, template } = learnStorePaths(store?.reads ?? [], files.keys());
  const isUnsure = isWeak(score);
  if (store !== undefined)
    prompt.say(scoredLine(`Vault path for new secrets: ${template ?? describePattern(pattern)}`, score));
  if (!isUnsure && !prompt.hasAnswer('secretPath'))
    return score.total < 2 || template === defaultSecretPath ? undefined : template;
  if (skipsOptional(prompt, 'secretPath')) return undefined;
  return prompt.ask<string | undefined>({
    key: 'secretPath',
    ask: 'Which Vault path should new secrets get?',
    hint: `Enter a template such as ${defaultSecretPath}. If you leave it empty, the bot follows similar secrets, and asks if it is unsure.`,
    default: '',
    read: (typed) =>
      typed === '' || SecretPathTemplate.safeParse(typed).success
        ? { answer: typed || undefined }
        : { problem: 'enter a Vault path that contains {app}' },
  });
}

export function describeSecretFiles({ appDirectory, score }: SecretFiles): readonly string[] {
  return appDirectory === undefined ? [] : [scoredLine(`Directory for new secrets: ${appDirectory}`, score)];
}

function scoredLine(statement: string, score: Score): string {
  return `${isWeak(score) ? '▲' : '✓'} ${statement}${score.total < 2 ? '' : ` (${describeScore(score)})`}`;
}
