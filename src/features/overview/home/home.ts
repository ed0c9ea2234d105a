/** Builds each user's home page. */

import { type Call, within } from '../../../core/async/call.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Action, type Card, capitalise } from '../../../core/cards/card.ts';
import { adviceLine } from '../../../core/cards/error-card.ts';
import { quoted } from '../../../core/cards/message.ts';
import { type ChatelaineError, isKnownError } from '../../../core/errors.ts';
import { type Closed, closeSurvey } from '../../../core/evidence.ts';
import type { Actor } from '../../../core/names/names.ts';
import { count, plural } from '../../../core/text.ts';
import { describeWritesFirst } from '../../../engine/permissions/freeze-scope.ts';
import type { Permission } from '../../../engine/permissions/permissions.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import type { RecordListing } from '../../../engine/records/records.ts';
import { mountViews, requireSomewhere } from '../../../engine/views.ts';
import type { Freezes } from '../../../workflows/freeze/store.ts';
import { type FreezeViewer, maySeeFreeze } from '../../../workflows/freeze/visible-freezes.ts';
import type { ProposalRecord } from '../../../workflows/proposals/proposal.ts';
import { scanProposals } from '../../../workflows/proposals/stored-proposals.ts';
import { visibleProposals } from '../../../workflows/proposals/views.ts';
import { activityLine, listActivity } from '../../../workflows/review/activity.ts';
import {
  type HomeSection,
  type Homes,
  type SharedRead,
  type Task,
  taskCard,
} from '../../../workflows/review/home.ts';
import { appNotes, stalledApps } from '../../../workflows/todo/app-notes.ts';
import {
  nothingChecked,
  showAllWork,
  uncheckedPodLines,
  uncomparedPathLines,
} from '../../../workflows/todo/cards.ts';
import { type Health, hasLeader } from '../../../workflows/todo/health.ts';
import type { WorkSource } from '../../../workflows/todo/read.ts';
import {
  type HomeMount,
  type HomeMountOptions,
  homeMounts,
  homeReadTimeoutMs,
  readMountHealth,
  shareRead,
  syncCards,
  unavailableClusterCards,
  vaultCards,
} from './mounts.ts';
import { OpenHomePages } from './open-homes.ts';
import { type HomeWork, qualifyHealthyVault, readHomeWork } from './work.ts';
import { workloadCards } from './workloads.ts';

export interface HomeOptions extends HomeMountOptions, Pick<WorkSource, 'todoSources'> {
  readonly homeSections: readonly HomeSection[];
  readonly freezes: Freezes;
}

type Section = Awaited<ReturnType<HomeSection>>;

/** A home page shows the user's tasks, failing secrets and workloads, and the Vault status. It includes only what the user may see. */
export class HomePages implements Homes {
  readonly #options: HomeOptions;
  readonly #openPages: OpenHomePages;
  readonly #mounts: readonly HomeMount[];
  readonly #proposals: SharedRead<RecordListing<ProposalRecord>>;

  constructor(options: HomeOptions) {
    const { gitops, clock, records } = options;
    this.#options = options;
    this.#openPages = new OpenHomePages(records, clock);
    this.#mounts = homeMounts(options);
    this.#proposals = shareRead(clock, (call) => scanProposals(gitops, call));
  }

  opened(person: string, call: Call): Promise<void> {
    return this.#openPages.add(person, call);
  }

  recentlyOpened(call: Call): ReturnType<Homes['recentlyOpened']> {
    return this.#openPages.list(call);
  }

  async cards(actor: Actor, call: Call): Promise<readonly Card[]> {
    requireSomewhere(this.#options, actor, 'read');
    const readable = this.#mounts.filter(({ view }) => view.permissions.allows(actor, 'read', {}));
    // Leave out the mounts whose caches aren't loaded, because reading them would fail the sections for all mounts.
    // An unavailable cluster gets its own warning card.
    const loaded = readable.filter(({ view }) => view.cluster.health().ready);
    const mounts = loaded.length > 0 ? loaded : readable;
    const reading = readHomeWork({ ...this.#options, actor }, mounts, call);
    const healthOf = (mount: HomeMount): Promise<Health> =>
      readMountHealth({ ...this.#options, call }, mount);
    const clusters = unavailableClusterCards(readable);
    const source = { ...this.#options, proposals: this.#proposals };
    const sections = Promise.all(this.#options.homeSections.map((read) => read(source, actor, call)));
    // It is awaited below, unless another part has thrown.
    sections.catch(() => undefined);
    const failed = new Map<string, Card>();
    const orNone = (error: unknown): readonly Card[] => {
      if (!isKnownError(error)) throw error;
      const isExplained = clusters.length > 0 && error.code.startsWith('kubernetes-');
      if (!isExplained) failed.set(error.problem, unavailableCard(error));
      return [];
    };
    const [vault = [], sync = [], workloads = [], frozen = [], latest = []] = await Promise.all(
      [
        vaultCards(readable, healthOf),
        syncCards(actor, mounts, healthOf),
        reading.then(({ overviews }) => workloadCards(overviews)),
        this.#frozenCards(actor),
        reading.catch(() => undefined).then(() => this.#latestCards(actor, mounts, call)),
      ].map((part) => part.catch(orNone)),
    );
    // An error already has its card.
    const work = await reading.catch(() => undefined);
    // Outages come first. If Vault is healthy, its card comes after the other status cards.
    const isHealthy = vault.every(({ state }) => state === 'success');
    const outages = [...clusters, ...(isHealthy ? [] : vault), ...sync, ...failed.values()];
    const others = (await sections).flatMap(({ cards = [] }) => cards);
    const isCalm =
      [...outages, ...workloads, ...frozen].every(({ state }) => state === 'success') &&
      others.every(({ state }) => state !== 'warning');
    return [
      ...outages,
      ...this.#waitingCards(actor, work, isCalm, await sections),
      ...workloads,
      ...frozen,
      ...(isHealthy ? vault.map((card) => qualifyHealthyVault(card, work)) : []),
      ...others,
      ...latest,
    ];
  }

  /** Lists the user's tasks, the urgent ones first. `notes` say why the list may be incomplete. */
  #tasks(work: HomeWork | undefined, sections: readonly Section[]): Section {
    const { urgent = [], other = [] } = Object.groupBy(work?.tasks ?? [], ({ isUrgent }) =>
      isUrgent ? 'urgent' : 'other',
    );
    const gaps = work?.isComplete
      ? []
      : ['Couldn’t check every secret for leaked, expiring or overdue values.'];
    return {
      tasks: [...urgent, ...sections.flatMap(({ tasks }) => tasks), ...other],
      notes: [...gaps, ...sections.flatMap(({ notes }) => notes)],
    };
  }

  /** `isCalm` means that the rest of the page has only good news. */
  #waitingCards(
    actor: Actor,
    work: HomeWork | undefined,
    isCalm: boolean,
    sections: readonly Section[],
  ): readonly Card[] {
    const { tasks, notes } = this.#tasks(work, sections);
    const { checked = [], overviews = [] } = work ?? {};
    const unseen = overviews.flatMap(({ survey }) => survey.skipped.slice(0, 1));
    const stalled = stalledApps(overviews).map(({ secret }) => secret);
    const closed = closeSurvey({
      found: tasks,
      checked,
      gaps: [
        ...notes,
        ...unseen,
        ...uncheckedPodLines(overviews),
        ...stalled,
        ...uncomparedPathLines(overviews),
      ],
    });
    const apps = appNotes(overviews);
    const more = tasks.length - maxTasks;
    const headline = taskHeadline(tasks, isCalm ? closed : undefined, work);
    const lines = [
      ...(more > 0 ? [`And ${more} more.`] : []),
      ...apps.lines,
      ...notes,
      ...(work && checked.length + tasks.length === 0 ? [nothingChecked] : []),
    ];
    const actions = [...apps.actions, ...this.#commandButtons(actor)];
    if (tasks.length === 0) return [{ ...headline, lines, actions }];
    return [
      headline,
      ...tasks.slice(0, maxTasks).map(taskCard),
      { state: 'info', title: '', lines, actions: [showAllWork, ...actions] },
    ];
  }

  /** Returns buttons for the common commands that the user may run. Each opens a form. */
  #commandButtons(actor: Actor): readonly Action[] {
    const { gitops } = this.#options;
    const views = mountViews(this.#options.fleet);
    const buttons: readonly (Action & { readonly permission: Permission })[] = [
      { label: 'Rotate…', command: botCommand('secret rotate'), permission: 'rotate' },
      ...(gitops === undefined
        ? []
        : [{ label: 'New secret…', command: botCommand('secret new'), permission: 'propose' as const }]),
      { label: 'Enter a value…', command: botCommand('secret set'), permission: 'set' },
    ];
    return buttons
      .filter(({ permission }) => views.some(({ permissions }) => permissions.allows(actor, permission, {})))
      .map(({ label, command }) => ({ label, command }));
  }

  /** Shows the most recent changes by any user. */
  async #latestCards(actor: Actor, mounts: readonly HomeMount[], call: Call): Promise<readonly Card[]> {
    const { freezes } = this.#options;
    const latestIn = async ({ view, rotations, healthReads }: HomeMount) => {
      const visible = secretsIn(view, actor).all();
      const isReadable = visible.length <= maxSecretsToRead && hasLeader(await healthReads.replicas());
      const { versions, unreadable } = await within(
        call,
        homeReadTimeoutMs,
        'reading recent changes',
        (limited) => rotations.latest(isReadable ? visible : [], limited),
      );
      return { versions, isComplete: isReadable && unreadable === 0 };
    };
    const [written, proposals, frozen] = await Promise.all([
      Promise.all(mounts.map(latestIn)),
      this.#proposals(),
      freezes.readRecent(),
    ]);
    const evidence = {
      versions: written.flatMap(({ versions }) => versions),
      proposals: visibleProposals(this.#options, actor, proposals.readable),
      frozen,
    };
    const all = listActivity(evidence, this.#viewer(actor));
    const isComplete = written.every((each) => each.isComplete);
    if (all.length === 0 && isComplete) return [];
    return [
      {
        state: 'info',
        title: 'Latest changes',
        lines: [
          ...all.slice(0, maxLatest).map(activityLine),
          ...(isComplete ? [] : ['Some recent changes may be missing from this list.']),
        ],
        actions: [{ label: 'Show the last 7 days', command: botCommand('secret activity', { since: '7d' }) }],
      },
    ];
  }

  #viewer(actor: Actor): FreezeViewer {
    return { actor, fleet: this.#options.fleet };
  }

  async #frozenCards(actor: Actor): Promise<readonly Card[]> {
    const frozen = await this.#options.freezes.readRecent();
    if (frozen.unreadable === true)
      return [
        {
          state: 'warning',
          title: 'Changes to all secrets are frozen',
          lines: [
            'Chatelaine can’t read the stored list of freezes, so it is blocking all changes as a precaution.',
          ],
        },
      ];
    // Show the start time instead of a duration, which would change the page constantly.
    return frozen.freezes.filter(maySeeFreeze(this.#viewer(actor))).map(({ scope, since, by, reason }) => ({
      state: 'warning',
      title: `${describeWritesFirst(scope)} are frozen`,
      lines: [['Frozen by ', { person: by }, ' since ', { time: since }, `. Reason: ${quoted(reason)}.`]],
    }));
  }
}

function taskHeadline(
  tasks: readonly Task[],
  closed: Closed | undefined,
  work: HomeWork | undefined,
): Pick<Card, 'state' | 'title'> {
  if (tasks.length === 0)
    return closed
      ? { state: 'success', title: 'Nothing needs your attention' }
      : { state: 'info', title: work?.isComplete ? 'No tasks found' : 'Couldn’t check for tasks' };
  return {
    state: tasks.some(({ isUrgent }) => isUrgent) ? 'warning' : 'waiting',
    title: `${count(tasks.length, 'task')} ${plural(tasks.length, 'needs', 'need')} your attention`,
  };
}

/** Stands in for the sections that failed to load with this error. */
function unavailableCard(error: ChatelaineError): Card {
  return {
    state: 'warning',
    title: capitalise(error.problem),
    lines: ['This page is incomplete.', adviceLine(error)],
  };
}

const maxTasks = 8;

const maxLatest = 10;

/** The latest changes are shown only to users with at most this many secrets, because every version has to be sorted. */
const maxSecretsToRead = 300;
