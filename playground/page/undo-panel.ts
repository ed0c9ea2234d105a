/** Builds the panel that runs the Vault CLI command of a waiting `/secret undo` for the user. */

import type { SlackStandIn } from '../slack/stand-in.ts';
import type { PagePanel } from './panels.ts';

/** Writes the data of an earlier version as a new version, like `kv rollback`. */
type RollBack = (path: string, version: number) => void | Promise<void>;

const rollbackCommand = /kv rollback -mount=kv -version=(\d+) ([\w./-]+)/;

export function undoPanel(slack: Pick<SlackStandIn, 'history'>, rollBack: RollBack): PagePanel {
  return {
    id: 'undo',
    title: 'Vault commands for /secret undo',
    rows: () =>
      slack.history.flatMap(({ ts, versions, deleted, onlyFor }) => {
        // A message shows the command only while the bot is waiting for it.
        const shown = deleted || onlyFor !== undefined ? '' : JSON.stringify(versions.at(-1));
        const [, version, path] = rollbackCommand.exec(shown) ?? [];
        if (path === undefined) return [];
        return {
          id: ts,
          label: `kv/${path}`,
          detail: 'The bot can’t read values, so you run the command with your own Vault login.',
          badge: { text: 'waiting for you', tone: 'busy' as const },
          actions: [
            {
              id: 'roll-back',
              label: `Undo changes since v${version}`,
              run: () => rollBack(path, Number(version)),
            },
          ],
        };
      }),
  };
}
