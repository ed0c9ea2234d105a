/** Renders the input elements of a modal. */

import { textOf } from './blocks.js';
import { h } from './dom.js';
import { selectOf } from './select.js';

let counter = 0;

/**
 * Draws the element of an input block. `state` holds its text or selected options. `changed(value)` is called
 * after each change.
 */
export function drawField(element, { block, place, state, label, changed }) {
  if (element.type.endsWith('_select')) {
    return selectOf(element, { block, place, chosen: chosenOf(state), label, changed });
  }
  if (element.type === 'radio_buttons') return drawChoices(element, { state, label, changed });
  return drawText(element, { state, label, changed });
}

/** The value of a state: a single value, a list of values, or null. */
export function valueOf(state) {
  if (state === undefined) return null;
  const chosen = chosenOf(state).map((each) => each.value);
  if (Array.isArray(state.selected_options)) return chosen;
  return chosen[0] ?? state.value ?? null;
}

function chosenOf(state = {}) {
  const all = state.selected_options ?? (state.selected_option ? [state.selected_option] : []);
  return all.map((option) => ({ value: option.value, label: option.text.text }));
}

function drawText(element, { state, label, changed }) {
  const common = {
    'aria-label': label,
    'data-action': element.action_id,
    placeholder: element.placeholder?.text,
    maxlength: element.max_length,
    'data-autofocus': element.focus_on_load,
    spellcheck: 'false',
  };
  const number = element.type === 'number_input';
  const field = element.multiline
    ? h('textarea', { ...common, rows: 4 })
    : h('input', {
        ...common,
        type: 'text',
        inputmode: number ? 'decimal' : undefined,
      });
  field.value = valueOf(state) ?? '';
  field.addEventListener('input', () => changed(field.value === '' ? null : field.value));
  return field;
}

function drawChoices(element, { state, label, changed }) {
  const name = `choices-${(counter += 1)}`;
  const [picked] = chosenOf(state).map((each) => each.value);
  const inputs = [];
  /** Marks the input that gets the focus when the field is redrawn. */
  const point = (input) => {
    for (const each of inputs) delete each.dataset.action;
    if (input) input.dataset.action = element.action_id;
  };
  const drawn = h(
    'div',
    { class: 'choices', role: 'radiogroup', 'aria-label': label },
    ...element.options.map((option) => {
      const input = h('input', {
        type: 'radio',
        name,
        value: option.value,
        checked: option.value === picked,
      });
      input.addEventListener('change', () => {
        point(input);
        changed(option.value);
      });
      inputs.push(input);
      return h(
        'label',
        {},
        input,
        h(
          'span',
          {},
          ...textOf(option.text),
          option.description && h('small', {}, ...textOf(option.description)),
        ),
      );
    }),
  );
  point(inputs.find(({ checked }) => checked) ?? inputs[0]);
  return drawn;
}
