/** Reads and merges kubeconfig files the way kubectl does. */

import { existsSync, readFileSync } from 'node:fs';
import { delimiter, dirname, resolve } from 'node:path';
import { KubeConfig, type User } from '@kubernetes/client-node';
import { z } from 'zod';
import { decodeText, describeYamlError, parseYaml } from '../../core/formats/yaml.ts';
import { tokenFileUser } from './token-file.ts';

/** Returns the error to throw. `cause` never quotes the file, which contains credentials. */
type Fail = (file: string, cause: string) => Error;

/**
 * Loads a list of files, written as in KUBECONFIG. Missing files are skipped unless all are missing. If several files
 * define the same name or a current context, the first one wins.
 */
export function loadKubeconfigFiles(config: KubeConfig, list: string, fail: Fail): void {
  const files = list.split(delimiter).filter((each) => existsSync(each));
  if (files.length === 0) throw fail(list, 'file not found');
  const all = files.map((file) => readKubeconfig(file, fail));
  config.loadFromOptions({
    // Concatenating is enough to let the first file win, because client-node uses the first entry with a given name.
    clusters: all.flatMap(({ clusters }) => clusters),
    users: all.flatMap(({ users }) => users),
    contexts: all.flatMap(({ contexts }) => contexts),
    currentContext: all.map(({ currentContext }) => currentContext).find(Boolean) ?? '',
  });
}

function readKubeconfig(file: string, fail: Fail): KubeConfig {
  const [document] = parseYaml(readKubeconfigText(file, fail)).documents;
  if (document?.problem !== undefined) throw fail(file, describeYamlError(document.problem));
  const config = new KubeConfig();
  try {
    config.loadFromString(JSON.stringify(document?.value ?? {}));
    config.makePathsAbsolute(dirname(file));
  } catch (error) {
    const missing = /^\w+\[\d+\][\w.]+ is missing$/.exec(error instanceof Error ? error.message : '');
    throw fail(file, missing?.[0] ?? 'a cluster, user or context is invalid');
  }
  config.users = config.users.map((user) => withTokenFile(user, document?.value, dirname(file)));
  return config;
}

const TokenFiles = z.object({
  users: z.array(
    z.object({ name: z.string(), user: z.object({ tokenFile: z.string().nullish() }).nullish() }),
  ),
});

/** Applies `tokenFile`, which client-node ignores. As in kubectl, it takes precedence over `token`. */
function withTokenFile(user: User, kubeconfig: unknown, directory: string): User {
  const file = TokenFiles.safeParse(kubeconfig).data?.users.find(({ name }) => name === user.name)?.user
    ?.tokenFile;
  return file
    ? { ...user, ...tokenFileUser(resolve(directory, file)), name: user.name, token: undefined }
    : user;
}

function readKubeconfigText(file: string, fail: Fail): string {
  try {
    return decodeText(readFileSync(file));
  } catch {
    throw fail(file, 'it isn’t a file, or permission was denied');
  }
}
