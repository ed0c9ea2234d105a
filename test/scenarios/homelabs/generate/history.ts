/** Draws histories from a seed: what the owner of one app asks for, and what becomes of each request. */

import { drawsOf, namespaceOf } from './generate.ts';
import { type App, describeApp, type Homelab, parseApp, simplest } from './variants.ts';

const deployers = { flux: 3, argocd: 2 } as const;

/** What Git has of the app before the first move. */
const starts = { 'with its secret': 5, 'without a secret': 2, 'not in Git': 3 } as const;

/** The parts of the app that decide what a pull request has to edit, and what a change restarts. */
const shapes = {
  reads: { data: 5, extract: 2 },
  template: { none: 3, 'own names': 1 },
  takes: { envFrom: 4, volume: 1 },
  restarts: { 'by the bot': 5, 'by Reloader': 1 },
};

/** What becomes of a pull request. A held one is merged without an approval. */
const fates = {
  merged: 12,
  held: 3,
  closed: 2,
  reverted: 3,
  'held and reverted': 1,
  'left open': 1,
} as const;

/** What can happen along with each command. The first is the simplest, which a failure shrinks to. */
export const twists = {
  new: { ...fates, 'key renamed': 2, 'key added': 2, 'value not entered': 2 },
  remove: fates,
  rotate: { none: 2, 'the app crashes': 1 },
  set: { none: 2, 'older link used last': 1 },
  leaked: { none: 2, 'frozen before the button': 1, 'rotated before the button': 1 },
  undo: { none: 1 },
  sync: { none: 1 },
  status: { none: 1 },
} as const;

type Command = keyof typeof twists;

export interface Move {
  readonly command: Command;
  readonly keys: readonly string[];
  readonly twist: { [Each in Command]: keyof (typeof twists)[Each] }[Command];
  /** Whether the owner then also takes the last step that the result offers, such as an undo. */
  readonly takesOffer: boolean;
}

export interface History extends Homelab {
  readonly deployer: keyof typeof deployers;
  readonly start: keyof typeof starts;
  readonly moves: readonly Move[];
}

/** The bot generates the first two by their names, and asks for the third. */
const newKeys = { JWT_SECRET: 4, COOKIE_SECRET: 1, DB_PORT: 2, 'JWT_SECRET DB_PORT': 2 };

/** The key that a reviewer adds, or renames another to. */
export const reviewersKey = 'CSRF_SECRET';

const firstKeys = ['SESSION_SECRET', 'WEBHOOK_SECRET'];

/** Most faults need two or three moves, and each move costs CPU time. */
const lengths = { 1: 1, 2: 5, 3: 4, 4: 1 };

const commands = { new: 7, remove: 7, rotate: 2, set: 1, leaked: 2, undo: 1, sync: 0.5, status: 1 };

/** Tracks roughly which keys there are, so that most moves make sense. The judge doesn't rely on that. */
function generateHistory(seed: number, index: number): History {
  const { below, draw } = drawsOf(`history ${seed} ${index}`);
  const start = draw(starts) as History['start'];
  const shape = Object.fromEntries(Object.entries(shapes).map(([part, weights]) => [part, draw(weights)]));
  const one = (keys: readonly string[]): string[] => keys.slice(Math.floor(below(keys.length))).slice(0, 1);
  let present = start === 'with its secret' ? firstKeys : [];
  let asked: readonly string[] = [];
  const moves = Array.from({ length: Number(draw(lengths)) }, (): Move => {
    const isMissed = asked.some((key) => !present.includes(key)) && below(3) < 2;
    const secrets = present.filter((key) => key !== 'DB_PORT');
    const drawn = isMissed || present.length === 0 ? 'new' : (draw(commands) as Command);
    const command = secrets.length === 0 && (drawn === 'rotate' || drawn === 'leaked') ? 'set' : drawn;
    const twist = draw(twists[command]) as Move['twist'];
    const keysOf: Partial<Record<Command, () => readonly string[]>> = {
      new: () => (isMissed ? asked : (draw(newKeys) ?? '').split(' ')),
      remove: () => (below(3) < (present.length > 1 ? 1 : 2) ? [] : one(present)),
      rotate: () => one(secrets),
      set: () => one(present),
      leaked: () => one(secrets),
    };
    const keys = keysOf[command]?.() ?? [];
    const lasts = !/closed|reverted|open/.test(twist);
    if (command === 'new' || command === 'remove') asked = keys.length > 0 ? keys : present;
    if (command === 'new' && lasts) present = [...new Set([...present, ...keys])];
    if (command === 'remove' && lasts) present = present.filter((key) => !asked.includes(key));
    return { command, keys, twist, takesOffer: below(5) < 1 };
  });
  const app = { ...simplest, name: 'wiki', ...(start === 'with its secret' && shape) } as App;
  const deployer = draw(deployers) as History['deployer'];
  return { namespace: namespaceOf(index), apps: [app], deployer, start, moves };
}

export function generateHistories(seed: number, count: number): readonly History[] {
  return Array.from({ length: count }, (_, index) => generateHistory(seed, index));
}

export function describeMove({ command, keys, twist, takesOffer }: Move): string {
  const unusual = twist === Object.keys(twists[command])[0] ? [] : [`[${twist}]`];
  return [command, ...keys, ...unusual, ...(takesOffer ? ['+offer'] : [])].join(' ');
}

/** As in `flux; wiki (reads: extract); with its secret; new DB_PORT [held]; rotate DB_PORT +offer`. */
export function describeHistory({ deployer, apps, start, moves }: History): string {
  return [deployer, describeApp(apps[0]), start, ...moves.map(describeMove)].join('; ');
}

/** The reverse of `describeHistory`. Throws for an unknown word. */
export function parseHistory(text: string, index: number): History {
  const [deployer = '', app = '', start = '', ...moves] = text.split(';').map((each) => each.trim());
  if (!(deployer in deployers && start in starts))
    throw new Error(`“${text}” isn't like “flux; wiki (); not in Git; new DB_PORT [held]”`);
  const history = { deployer, apps: [parseApp(app)], start, moves: moves.map(parseMove) };
  return { namespace: namespaceOf(index), ...history } as History;
}

function parseMove(text: string): Move {
  const [, command = '', keys = '', chosen, offer] =
    /^(\w+)((?: \w+)*)(?: \[(.+)\])?( \+offer)?$/.exec(text) ?? [];
  const known = Object.keys(twists[command as Command] ?? {});
  const twist = chosen ?? known[0];
  if (!known.includes(twist)) throw new Error(`there is no move “${text}”`);
  return { command, keys: keys.split(' ').slice(1), twist, takesOffer: offer !== undefined } as Move;
}
