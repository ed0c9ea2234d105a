/** Collects the user's answers, and stores the tokens among them. */

import { attempt } from '../../core/async/interruption.ts';
import { formatObjectName, type KeyName } from '../../core/names/names.ts';
import { namespaceLabels, releaseName } from '../../setup/release.ts';
import { askUser, type InterviewOptions } from './interview/interview.ts';
import type { InitOptions } from './options.ts';
import type { ChosenSite } from './site/choose.ts';
import type { Site, SiteContext } from './site/site.ts';
import { isClusterReachable } from './survey-report.ts';
import { encryptTokens } from './tokens/file.ts';
import { chooseStorage, type Tokens, type TokensStorage, tokensSecretOf } from './tokens/storage.ts';

/**
 * Decides where the tokens are stored, and asks the user for them and the other settings. In the result, `secret` is
 * the SOPS-encrypted file, if the tokens are stored in Git.
 */
export async function collectAnswers(
  options: InitOptions,
  { survey, source, units }: SiteContext,
  chosen: ChosenSite,
  interview: Pick<InterviewOptions, 'known' | 'review'>,
) {
  const { ports, call } = options;
  const { encrypter, checks } = ports;
  const { namespace } = chosen.site;
  const secrets = isClusterReachable(survey) ? ports.secrets : undefined;
  const isRunning = secrets !== undefined && (await ports.isRunning({ namespace, name: releaseName }, call));
  const appliedSecrets = (survey.deployments?.appliedSecrets() ?? []).filter(
    ({ unit: { id } }) =>
      units.length === 0 || units.some(({ unit }) => formatObjectName(unit.id) === formatObjectName(id)),
  );
  const appliedFiles = units.flatMap(({ files }) => files);
  const storage = await chooseStorage(
    { ...options, encrypter, secrets, appliedSecrets, appliedFiles, isRunning },
    chosen,
  );
  const { installation } = chosen;
  const {
    tokens: entered,
    additions,
    review,
    ...answers
  } = await askUser({ ...options, ...interview, checks, source, installation, storage: storage.kind });
  const keys = ['signing-keys', 'terminal-keys'].map(
    (name) => [name as KeyName, ports.signingKey()] as const,
  );
  const tokens = entered && new Map([...entered, ...keys]);
  const secret =
    storage.kind === 'sops' && tokens !== undefined
      ? await encryptTokens(encrypter, storage.file, namespace, tokens)
      : undefined;
  return {
    newSecret: newSecretName(chosen.site, storage, tokens),
    answers,
    review,
    tokens,
    additions,
    storage,
    isRunning,
    secret,
  };
}

function newSecretName(site: Site, { kind }: TokensStorage, tokens: Tokens | undefined): string | undefined {
  return kind === 'cluster' && tokens !== undefined ? formatObjectName(tokensSecretOf(site)) : undefined;
}

/**
 * Stores the tokens that belong directly in the cluster. If that fails, returns the error as a remaining step for the
 * user.
 */
export async function storeTokens(
  { prompt, ports, call }: InitOptions,
  site: Site,
  { storage, tokens, additions }: Awaited<ReturnType<typeof collectAnswers>>,
): Promise<{ readonly notStored: readonly string[]; readonly createdSecret?: string }> {
  const secret = tokensSecretOf(site);
  const name = formatObjectName(secret);
  const added = [...(additions?.keys() ?? [])].join(', ');
  return attempt(call, async () => {
    if (storage.kind === 'cluster' && tokens !== undefined) {
      await ports.secrets.create({ ...secret, values: tokens, namespaceLabels }, call);
      prompt.say(`✓ Created the Secret ${name} in the cluster.`);
      return { notStored: [], createdSecret: name };
    }
    if (storage.kind === 'existing' && additions !== undefined) {
      const kept = await ports.secrets.extend({ ...secret, values: additions }, call);
      prompt.say(...describeAdditions(name, [...additions.keys()], kept));
    }
    return { notStored: [] };
  }).recover((error) => {
    const notStored =
      additions === undefined
        ? [`Couldn’t create the Secret ${name}: ${error.problem}. ${error.next}`]
        : [
            `Couldn’t set ${added} in the Secret ${name}: ${error.problem}. Add it yourself before you deploy.`,
          ];
    return { notStored };
  });
}

function describeAdditions(
  secret: string,
  entered: readonly KeyName[],
  kept: readonly KeyName[],
): readonly string[] {
  return entered.map((key) =>
    kept.includes(key)
      ? `▲ Kept the existing ${key} in the Secret ${secret}, and didn’t store the one that you entered. To replace it, edit the Secret yourself.`
      : `✓ Set ${key} in the Secret ${secret}.`,
  );
}
