/** Performs the actions that users trigger on the playground's page. */

import { z } from 'zod';
import { type GitHostWebsite, pullActs } from '../git-host/website.ts';
import type { SlackStandIn } from '../slack/stand-in.ts';
import type { PagePanel, PageSwitch } from './panels.ts';

const chosen = z.union([z.string(), z.array(z.string()), z.null()]);
const filled = z.record(z.string(), chosen);
const place = {
  user: z.string(),
  message: z.object({ channel: z.string(), ts: z.string() }).optional(),
  viewId: z.string().optional(),
  actionId: z.string(),
  blockId: z.string().optional(),
};
const pullFile = z.object({ number: z.int(), path: z.string().min(1) });

export interface PageContext {
  readonly slack: SlackStandIn;
  /** Absent if there is no Git host. */
  readonly git?: GitHostWebsite;
  readonly panels: readonly PagePanel[];
  readonly switches: readonly PageSwitch[];
  /** Secrets that are broken on purpose. */
  readonly staged: readonly string[];
}

type ActionResult =
  { readonly ok: true; readonly seen: unknown } | { readonly ok: false; readonly problem: string };

type PageAction = (context: PageContext, body: unknown) => Promise<ActionResult>;

/** Defines an action with a schema for its request body. An invalid body is reported, and the action doesn't run. */
function act<T extends z.ZodType>(
  schema: T,
  run: (context: PageContext, fields: z.infer<T>) => unknown,
): PageAction {
  return async (context, body) => {
    const read = schema.safeParse(body);
    if (!read.success) return { ok: false, problem: z.prettifyError(read.error) };
    try {
      return { ok: true, seen: (await run(context, read.data)) ?? null };
    } catch (error) {
      return { ok: false, problem: error instanceof Error ? error.message : 'the action failed' };
    }
  };
}

const pageActions: Readonly<Record<string, PageAction>> = {
  say: act(
    z.object({ user: z.string(), channel: z.string(), text: z.string().min(1).max(4000) }),
    ({ slack }, fields) => slack.say(fields),
  ),
  press: act(
    z.object({ ...place, value: chosen.optional(), values: filled.optional() }),
    ({ slack }, fields) => slack.press(fields),
  ),
  suggest: act(z.object({ ...place, value: z.string() }), ({ slack }, fields) => slack.suggest(fields)),
  submit: act(z.object({ user: z.string(), viewId: z.string(), values: filled }), ({ slack }, fields) =>
    slack.submit(fields),
  ),
  close: act(z.object({ user: z.string() }), ({ slack }, { user }) => slack.closeView(user)),
  shortcut: act(
    z.object({ user: z.string(), callbackId: z.string(), message: place.message }),
    ({ slack }, fields) => slack.shortcut(fields),
  ),
  home: act(z.object({ user: z.string() }), ({ slack }, { user }) => slack.openHome(user)),
  pull: act(
    z.object({ act: z.enum(pullActs), number: z.int(), login: z.string().min(1) }),
    ({ git }, wanted) => git?.act(wanted),
  ),
  read: act(pullFile, ({ git }, file) => git?.read(file)),
  edit: act(pullFile.extend({ login: z.string().min(1), text: z.string() }), ({ git }, file) =>
    git?.edit(file),
  ),
  switch: act(z.object({ id: z.string(), on: z.boolean() }), ({ switches }, { id, on }) =>
    switches.find((each) => each.id === id)?.set(on),
  ),
  run: act(z.object({ panel: z.string(), row: z.string(), action: z.string() }), ({ panels }, wanted) =>
    panels
      .find((each) => each.id === wanted.panel)
      ?.rows()
      .find((each) => each.id === wanted.row)
      ?.actions?.find((each) => each.id === wanted.action)
      ?.run(),
  ),
};

/** Performs the named action. Never rejects: errors are returned as a `problem`. */
export async function perform(context: PageContext, name: string, body: string): Promise<ActionResult> {
  const known = Object.hasOwn(pageActions, name) ? pageActions[name] : undefined;
  return known === undefined
    ? { ok: false, problem: `unknown action: ${name}` }
    : known(context, parse(body));
}

function parse(body: string): unknown {
  try {
    return JSON.parse(body) as unknown;
  } catch {
    return undefined;
  }
}
