/* Reads the bot's metrics, which also tell how a command ended without relying on the wording of its answer. */
import { type NameLists, sortedSet } from './releases.ts';

/** Label values that dashboards and alerts select by. Error codes are among them. */
const stableLabels = new Set(['command', 'kind', 'code']);

/** For each metric: its type, its labels and their stable values. */
export function describeMetrics(text: string): NameLists {
  const metrics = [...text.matchAll(/^# TYPE (chatelaine_\w+) (\w+)/gm)];
  return Object.fromEntries(
    metrics.map(([, name = '', type]) => {
      const labels = seriesOf(text, `${name}(?:_count)?`).flatMap((series) => Object.entries(series.labels));
      const facts = labels.flatMap(([label, value]) => {
        const isStable = stableLabels.has(label) || ['success', 'warning', 'failure'].includes(value);
        return [`label ${label}`, ...(isStable && type === 'counter' ? [`${label}=${value}`] : [])];
      });
      return [name, [`type ${type}`, ...sortedSet(facts)]];
    }),
  );
}

type Labels = Readonly<Record<string, string>>;

/** The labels of the first series of a counter that increased between two scrapes. */
export function increased(name: string, before: string, after: string): Labels | undefined {
  const earlier = new Map(seriesOf(before, name).map(({ id, value }) => [id, value]));
  return seriesOf(after, name).find(({ id, value }) => value > (earlier.get(id) ?? 0))?.labels;
}

function seriesOf(text: string, name: string): readonly { id: string; labels: Labels; value: number }[] {
  return [...text.matchAll(new RegExp(`^${name}\\{(.*)\\} (\\S+)$`, 'gm'))].map(([, id = '', value]) => ({
    id,
    labels: Object.fromEntries(
      [...id.matchAll(/(\w+)="([^"]*)"/g)].map(([, key = '', is = '']) => [key, is]),
    ),
    value: Number(value),
  }));
}
