/** The state of the page. Modules read it, and main.js changes most of it. */

export const state = {
  world: undefined,
  user: '',
  channel: '',
  /** The channels and direct messages of the current person. */
  channels: [],
  /** The current user's Home tab, or null. */
  home: null,
  /** For each channel, its entries by ts, in order. */
  conversations: new Map(),
  /** Channels with unread entries. */
  unread: new Set(),
  /** Each user's message history, newest last. */
  said: new Map(),
};

export function personName(id) {
  return state.world.people.find((person) => person.id === id)?.realName ?? id;
}

export function userName(id) {
  return state.world.people.find((person) => person.id === id)?.name ?? id;
}

export function channelName(id) {
  return state.world.channels.find((channel) => channel.id === id)?.name ?? id;
}
