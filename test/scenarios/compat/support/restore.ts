/* Puts the stored data of a release back into the mock servers, as an upgraded bot would find it. */
import type { KubeObject } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { World } from '../../../../playground/world.ts';
import { hasRecord, roleOf, signatureAnnotation, signatureFor, withAnnotation } from './leases.ts';
import type { MessageSample, PullRequestSample, Release } from './releases.ts';

export class Restorer {
  readonly #world: World;
  readonly #release: Release;
  readonly #shiftMs: number;
  /** The mock servers assign new message and commit IDs. This maps the frozen ones to them. */
  readonly #ids = new Map<string, string>();

  /** Timestamps are moved so that the release seems to have stopped `ageMs` ago. */
  constructor(world: World, release: Release, ageMs = 0, frozenAt = release.read('about').frozenAt) {
    this.#world = world;
    this.#release = release;
    const elapsedMs = Date.now() - Date.parse(frozenAt);
    this.#shiftMs = Math.floor((elapsedMs - ageMs) / 1_000) * 1_000;
  }

  async metadata(): Promise<void> {
    const { vault } = this.#world;
    const samples = this.#translate(this.#release.read('stored/metadata'));
    for (const [path, { version, keys, custom }] of Object.entries(samples)) {
      const data = {
        ...Object.fromEntries(keys.map((key) => [key, 'throw-away'])),
        ...vault.read(path)?.data,
      };
      while ((vault.versions(path)[0]?.version ?? 0) < version) vault.write(path, data, 'chatelaine');
      await setMetadata(this.#world, path, custom);
    }
  }

  async pullRequests(samples = this.#release.read('stored/pull-requests')): Promise<void> {
    const { gitHost } = this.#world;
    const url = `${gitHost.url}/api/v3/repos/${gitHost.repository}/pulls`;
    for (const { branch, files, commitMessage, title, body, head } of samples) {
      this.#ids.set(head, await gitHost.as('chatelaine-bot').push(branch, files, commitMessage));
      const headers = { authorization: `Bearer ${gitHost.botToken}` };
      await post(url, headers, { title, body, head: branch, base: 'main' });
    }
  }

  /** Pushes a reviewer's commit to the branch of a restored pull request. */
  async edit(
    login: string,
    { branch, files, head }: Pick<PullRequestSample, 'branch' | 'files' | 'head'>,
  ): Promise<void> {
    this.#ids.set(head, await this.#world.gitHost.as(login).push(branch, files));
  }

  /** Posts as the bot and returns the new ID, which Leases that are restored later will refer to. */
  async message({ ts, channel, text, blocks }: MessageSample): Promise<string> {
    const { slack, env } = this.#world;
    const headers = { authorization: `Bearer ${env['SLACK_BOT_TOKEN']}` };
    const answer = await post(`${slack.apiUrl}chat.postMessage`, headers, { channel, text, blocks });
    const posted = (JSON.parse(answer) as { readonly ts?: string }).ts;
    if (posted === undefined) throw new Error(`Slack refused a frozen message: ${answer}`);
    this.#ids.set(ts, posted);
    return posted;
  }

  lease(frozen: KubeObject): void {
    // It identifies the Vault that was frozen, so the bot would rightly take this mock for another one.
    if (roleOf(frozen) !== 'incident-data') this.anyLease(frozen);
  }

  /** The API server assigns a new uid, so the record is signed again. */
  anyLease(frozen: KubeObject, { keepsTimes = false } = {}): void {
    const { kubernetes } = this.#world;
    const { name, namespace, labels, annotations } = frozen.metadata;
    const lease = { ...frozen, metadata: { name, namespace, labels, annotations } };
    const created = kubernetes.put(keepsTimes ? lease : this.#translate(lease));
    if (!hasRecord(created)) return;
    const signature = signatureFor(created, this.#release.read('about').keys);
    kubernetes.put(withAnnotation(created, signatureAnnotation, signature));
  }

  #translate<T>(sample: T): T {
    const shiftDate = (date: string): string =>
      new Date(Date.parse(`${date}Z`) + this.#shiftMs).toISOString().slice(0, date.length);
    let json = JSON.stringify(sample)
      .replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?=(?:\.\d+)?Z)/g, shiftDate)
      .replace(/(?<=:)\d{13}(?=[,}])/g, (milliseconds) => String(Number(milliseconds) + this.#shiftMs));
    for (const [frozen, current] of this.#ids) json = json.replaceAll(frozen, current);
    return JSON.parse(json) as T;
  }
}

export async function setMetadata(
  world: World,
  path: string,
  custom: Readonly<Record<string, string>>,
): Promise<void> {
  await postToVault(world, `metadata/${path}`, { custom_metadata: custom });
}

export async function deleteSecret(world: World, path: string): Promise<void> {
  await postToVault(world, `delete/${path}`, {
    versions: world.vault.versions(path).map(({ version }) => version),
  });
}

function postToVault({ vault }: World, path: string, body: object): Promise<string> {
  return post(`${vault.url}/v1/kv/${path}`, { 'x-vault-token': vault.rootToken }, body);
}

async function post(url: string, headers: object, body: object): Promise<string> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`POST ${url} answered ${response.status}`);
  return response.text();
}
