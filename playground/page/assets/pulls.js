/** Renders the Git host's pull requests in the side panel, either as a list or as a single pull request. */

import { showBehind } from './aside.js';
import { byId, h } from './dom.js';
import { fileEditor } from './file-editor.js';
import { markdown } from './markdown.js';
import { perform } from './server.js';

let pulls = [];
let accounts = [];
/** The number of the pull request that is displayed. */
let opened;
/** The Git host account that performs actions. It stays selected when another pull request is opened. */
let login = '';
/**
 * The URL of a clicked link that matches no known pull request yet. A message can link to a pull request before the
 * list includes it, so `drawPulls` opens the pull request once it arrives.
 */
let awaitedUrl;

export function startPulls() {
  byId('pull').addEventListener('keydown', (event) => {
    if (event.key === 'Escape') leave();
  });
  // Open links to pull requests in the side panel. Their URLs look real, but the repository only exists in the
  // playground.
  document.addEventListener('click', (event) => {
    const link = event.target.closest?.('a[data-url]');
    if (!link) return;
    const pull = pulls.find(({ url }) => url === link.dataset.url);
    awaitedUrl = pull ? undefined : link.dataset.url;
    const opensNewTab = link.target === '_blank' && (event.ctrlKey || event.metaKey || event.shiftKey);
    if (!pull || opensNewTab) return;
    event.preventDefault();
    open(pull.number);
  });
}

/** Draws the current state of the host. */
export function drawPulls(shown) {
  ({ pulls, accounts } = shown);
  if (!accounts.includes(login)) login = accounts[1] ?? accounts[0] ?? '';
  byId('pulls').hidden = false;
  replace(byId('pull-list'), pulls.map(listed), () =>
    pulls.length === 0
      ? [h('li', { class: 'none' }, 'No pull requests yet. Run /secret new to open one.')]
      : pulls.map(drawListed),
  );
  const awaited = pulls.find(({ url }) => url === awaitedUrl);
  if (awaited) open(awaited.number);
  else if (opened !== undefined) drawOpened();
}

/**
 * Redraws a container if its data has changed. If an element inside had the keyboard focus, the focus moves to its
 * replacement, or to the pull request's title if there is none.
 */
function replace(container, data, draw) {
  const text = JSON.stringify(data);
  if (container.dataset.text === text) return;
  container.dataset.text = text;
  const focused = container.contains(document.activeElement) && document.activeElement.dataset.focus;
  container.replaceChildren(...draw());
  if (!focused) return;
  const again = container.querySelector(`[data-focus="${CSS.escape(focused)}"]`) ?? byId('pull-title');
  again?.focus();
}

function listed({ number, title, state, statuses }) {
  return { number, title, badge: badgeOf({ state, statuses }) };
}

const ended = { merged: ['merged', 'good'], closed: ['closed', 'quiet'] };

function badgeOf({ state, statuses }) {
  if (ended[state]) return ended[state];
  // Use the status checks that the bot sets to tell whether the pull request is approved. An approving review isn't
  // enough, because it could come from the user who requested the change.
  const approved = statuses.length > 0 && statuses.every((each) => each.state === 'success');
  return approved ? ['approved', 'good'] : ['waiting', 'warn'];
}

function drawBadge(pull) {
  const [text, tone] = badgeOf(pull);
  return h('span', { class: `badge ${tone}` }, text);
}

function drawListed(pull) {
  return h(
    'li',
    {},
    h('div', { class: 'what' }, h('strong', {}, pull.title), h('small', {}, `#${pull.number}`)),
    drawBadge(pull),
    h(
      'button',
      {
        type: 'button',
        class: 'small',
        'data-focus': `pull-${pull.number}`,
        'aria-label': `Open pull request #${pull.number}`,
        onclick: () => open(pull.number),
      },
      'Open',
    ),
  );
}

function open(number) {
  opened = number;
  awaitedUrl = undefined;
  byId('pull').replaceChildren(...frame());
  document.body.classList.add('pull-open');
  showBehind(true);
  drawOpened();
  byId('behind').scrollTop = 0;
  byId('pull-title').focus();
}

function leave() {
  const number = opened;
  opened = undefined;
  document.body.classList.remove('pull-open');
  byId('pull').replaceChildren();
  document.querySelector(`#pull-list [data-focus="pull-${number}"]`)?.focus();
}

function frame() {
  return [
    h('button', { type: 'button', class: 'small back', onclick: leave }, '← Behind the scenes'),
    h('h2', { id: 'pull-title', tabindex: '-1' }),
    h('p', { id: 'pull-facts', class: 'facts' }),
    h('div', { id: 'pull-checks', class: 'card', role: 'status' }),
    h('div', { id: 'pull-acts', class: 'card acts' }),
    h('div', { id: 'pull-files' }),
    h('section', { class: 'card said', 'aria-label': 'Description' }, h('div', { id: 'pull-body' })),
    h('div', { id: 'pull-comments' }),
  ];
}

function drawOpened() {
  const pull = pulls.find(({ number }) => number === opened);
  if (!pull) return leave();
  replace(byId('pull-title'), [pull.title, pull.state], () => [
    pull.title,
    h('span', { class: 'number' }, ` #${pull.number}`),
  ]);
  replace(byId('pull-facts'), [pull.head, badgeOf(pull), pull.mergedBy], () => drawFacts(pull));
  replace(byId('pull-checks'), [pull.statuses, pull.reviews], () => drawChecks(pull));
  // Leave the selected account (`login`) out of the data, so that changing it doesn't redraw the buttons. A button
  // that is replaced during a click loses the click.
  replace(byId('pull-acts'), [pull.state, accounts], () => drawActs(pull));
  replace(byId('pull-files'), [pull.files, pull.state], () => pull.files.map((file) => drawFile(pull, file)));
  replace(byId('pull-body'), pull.body, () => markdown(pull.body));
  replace(byId('pull-comments'), pull.comments, () => pull.comments.map(drawComment));
}

function drawFacts(pull) {
  const wants = pull.state === 'closed' ? ' wanted to merge ' : ' wants to merge ';
  const from = [h('strong', {}, pull.author), wants, h('code', {}, pull.branch)];
  const done = [h('strong', {}, pull.mergedBy ?? ''), ' merged ', h('code', {}, pull.branch)];
  return [
    drawBadge(pull),
    h(
      'span',
      {},
      ...(pull.state === 'merged' ? done : from),
      ' into ',
      h('code', {}, pull.base),
      ' at ',
      h('code', {}, pull.head),
    ),
  ];
}

const signs = { success: ['✓', 'good'], failure: ['✗', 'bad'], error: ['✗', 'bad'] };
const verdicts = {
  APPROVED: ['✓', 'good', 'approved this'],
  CHANGES_REQUESTED: ['✗', 'bad', 'requested changes'],
  COMMENTED: ['·', 'quiet', 'commented'],
  DISMISSED: ['·', 'quiet', 'approval dismissed'],
};

function drawChecks({ statuses, reviews }) {
  const rows = [
    ...statuses.map((each) => {
      const [sign, tone] = signs[each.state] ?? ['…', 'busy'];
      const words = each.description || 'no status reported yet';
      return drawCheck(sign, tone, each.context, `${words}${each.required ? ' · required' : ''}`);
    }),
    ...reviews.map(({ by, verdict, old }) => {
      const [sign, tone, words] = verdicts[verdict];
      return old && verdict === 'APPROVED'
        ? drawCheck('·', 'quiet', by, 'approved an earlier commit, not this one')
        : drawCheck(sign, tone, by, words);
    }),
  ];
  return [h('h3', {}, 'Checks and reviews'), h('ul', { class: 'checks' }, ...rows)];
}

function drawCheck(sign, tone, name, words) {
  return h(
    'li',
    {},
    h('span', { class: `sign ${tone}`, 'aria-hidden': 'true' }, sign),
    h('div', { class: 'what' }, h('strong', {}, name), h('small', {}, words)),
  );
}

function drawActs({ state }) {
  const facts = state === 'open' ? [] : [h('p', { class: 'facts' }, `This pull request is ${state}.`)];
  if (state === 'closed') return facts;
  const button = (act, label, look) =>
    h(
      'button',
      { type: 'button', class: `slack-button ${look}`, 'data-focus': act, onclick: () => run(act) },
      label,
    );
  const buttons =
    state === 'merged'
      ? [button('approve', 'Comment /approve', '')]
      : [
          button('approve', 'Approve', 'primary'),
          button('merge', 'Merge', ''),
          button('push', 'Push another commit', ''),
          button('close', 'Close', 'danger'),
        ];
  return [
    ...facts,
    h(
      'fieldset',
      { class: 'accounts' },
      h('legend', {}, 'On the Git host, act as'),
      ...accounts.map((name) =>
        h(
          'label',
          {},
          h('input', {
            type: 'radio',
            name: 'account',
            checked: name === login,
            'data-focus': `as-${name}`,
            onchange: () => {
              login = name;
            },
          }),
          h('span', {}, name),
        ),
      ),
    ),
    h('div', { class: 'buttons' }, ...buttons),
    h('p', { class: 'problem', role: 'alert', hidden: true }),
  ];
}

async function run(act) {
  const number = opened;
  const tell = (text) => {
    const problem = byId('pull').querySelector('.problem');
    if (!problem) return;
    problem.textContent = text;
    problem.hidden = text === '';
  };
  tell('');
  try {
    await perform('pull', { act, number, login });
  } catch (error) {
    if (number === opened) tell(`Git host error: ${error.message}`);
  }
}

function drawFile({ number, state }, { path, added, removed, lines }) {
  const isDeleted = lines.every(({ kind }) => kind === 'place' || kind === 'removed');
  return h(
    'details',
    { class: 'card file', open: true },
    h(
      'summary',
      {},
      h('code', {}, path),
      h('span', { class: 'plus' }, `+${added}`),
      h('span', { class: 'minus' }, `−${removed}`),
    ),
    h(
      'div',
      { class: 'diff', tabindex: '0', role: 'group', 'aria-label': `Changes to ${path}` },
      ...lines.map(({ kind, text }) => h('div', { class: kind }, drawSign(kind), text)),
    ),
    state === 'open' && !isDeleted && fileEditor(number, path, () => login),
  );
}

const lineSigns = { added: '+', removed: '−', same: ' ' };

function drawSign(kind) {
  return lineSigns[kind] ? h('span', { class: 'mark' }, lineSigns[kind]) : undefined;
}

function drawComment({ by, body }) {
  return h(
    'section',
    { class: 'card said', 'aria-label': `Comment by ${by}` },
    h('strong', {}, by),
    ...markdown(body),
  );
}
