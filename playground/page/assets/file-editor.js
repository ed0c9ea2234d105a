/** Lets a reviewer edit a file of a pull request, and commit it to the pull request's branch. */

import { h } from './dom.js';
import { perform } from './server.js';

/** `account` returns the Git host account that is selected at the time of the commit. */
export function fileEditor(number, path, account) {
  const content = h('div');
  const problem = h('p', { class: 'problem', role: 'alert', hidden: true });
  const button = (label, look, act) =>
    h(
      'button',
      {
        type: 'button',
        class: `slack-button ${look}`,
        'data-focus': `edit-${path}`,
        onclick: () => attempt(act),
      },
      label,
    );
  const opener = button('Edit file', '', open);

  async function attempt(act) {
    problem.hidden = true;
    try {
      await act();
    } catch (error) {
      problem.textContent = `Git host error: ${error.message}`;
      problem.hidden = false;
    }
  }

  async function open() {
    const before = await perform('read', { number, path });
    const field = h(
      'textarea',
      {
        'aria-label': `Contents of ${path}`,
        rows: 20,
        wrap: 'off',
        spellcheck: 'false',
        autocapitalize: 'off',
      },
      before,
    );
    // Escape would close the pull request, and lose the edit.
    field.addEventListener('keydown', (event) => event.stopPropagation());
    const commit = async () => {
      if (field.value !== before)
        await perform('edit', { number, path, login: account(), text: field.value });
      close();
    };
    content.replaceChildren(
      field,
      h(
        'div',
        { class: 'buttons' },
        button('Commit changes', 'primary', commit),
        button('Cancel', '', close),
      ),
    );
    field.focus();
  }

  function close() {
    content.replaceChildren(opener);
    opener.focus();
  }

  content.append(opener);
  return h('div', { class: 'editor' }, content, problem);
}
