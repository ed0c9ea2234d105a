import { expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { suggestionFormatter } from '../../../../src/app/own-login/suggestions.ts';
import { runCli } from '../../../../src/interfaces/terminal/cli.ts';
import { readCommandLine } from '../../../../src/interfaces/terminal/command-line.ts';
import { readOwnLoginFlags } from '../../../../src/interfaces/terminal/own-login.ts';
import { openHarness, shownText } from '../../../support/harness.ts';

const rotate = 'secret rotate media/jellyfin api-key';

/** The path keeps one version. `answer` is the person's, and is absent in a script. */
function open(answer?: (harness) => boolean) {
  const harness = openHarness();
  harness.vault.mountLimit = 1;
  const asked: string[] = [];
  const questions = answer && {
    show: (card) => asked.push(shownText(card)),
    confirm: async () => answer(harness),
  };
  async function run(line: string) {
    const parsed = readCommandLine(`${line} --config bot.yaml`.split(' '), {}).options;
    const options = { ...parsed, ...readOwnLoginFlags(parsed, {}) };
    const style = { colours: false, width: 80, formatCommand: suggestionFormatter(commands, options) };
    let text = '';
    const write = (more: string) => void (text += more);
    const { dispatcher } = harness;
    const signal = new AbortController().signal;
    const code = await runCli(
      { dispatcher, style, output: options.output, signal, write, questions },
      options.words,
    );
    return { code, text, version: harness.vault.store.entry('media/jellyfin').current };
  }
  return { run, asked };
}

test.for(['', ' --yes', ' --confirm'])(
  'a script gets a command that runs as it stands: rotate%s',
  async (flag) => {
    const { run } = open();
    const { code, text, version } = await run(rotate + flag);
    expect({ code, version }).toEqual({ code: 1, version: 7 });
    const [, printed] = /Run anyway: chatelaine (.* --plan \w{12}) --config bot.yaml$/m.exec(text);
    expect(await run(printed)).toMatchObject({ code: 0, version: 8 });
  },
);

test('the JSON has the findings’ codes, and the ID that answers them', async () => {
  const { run } = open();
  const { outcome, plan } = JSON.parse((await run(`${rotate} --output json`)).text).result;
  expect([outcome, plan.findings]).toEqual(['not-started', ['no-way-back']]);
  expect(await run(`${rotate} --plan ${plan.id}`)).toMatchObject({ code: 0, version: 8 });
});

test.for([
  [true, { code: 0, version: 8 }],
  [false, { code: 1, version: 7 }],
])('a terminal asks, and the person answers %s', async ([answer, expected]) => {
  const { run, asked } = open(() => answer);
  expect(await run(rotate)).toMatchObject(expected);
  expect(asked).toEqual([expect.stringContaining('keeps only one version')]);
});

test('a terminal asks again if a finding appears while the question is open', async () => {
  const { run, asked } = open(({ cluster }) => {
    const secrets = cluster.externalSecrets();
    cluster.outages = [{ problem: { code: 'controller-down' }, secrets }];
    return asked.length === 1;
  });
  expect(await run(rotate)).toMatchObject({ code: 1, version: 7 });
  expect(asked.at(-1)).toContain('controller isn’t running');
});

test('a dry run asks nothing', async () => {
  const { run, asked } = open(() => true);
  expect([await run(`${rotate} --dry-run`), asked]).toMatchObject([{ code: 0, version: 7 }, []]);
});

test('with your own login, --yes is only repeated beside a plan’s ID', () => {
  const format = suggestionFormatter(commands, { cluster: {}, ownLogin: { yes: true } });
  expect(format(`/${rotate} --plan 0123456789ab`)).toMatch(/--own-login --yes$/);
  expect(format(`/${rotate}`)).toMatch(/--own-login$/);
});
