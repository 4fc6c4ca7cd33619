// Warns if an offer does not fit into the folder for received files, before the user accepts it.

import { one } from './api.js'
import { h, setText } from './dom.js'
import { said } from './words.js'

const lookEvery = 3000 // ms; there is no event when the user frees space

/**
 * makeRoomWarning returns an element that is hidden while there is enough space.
 * @param {() => number} needed returns the size of the offer, or 0 if it waits for no answer
 * @returns {HTMLElement}
 */
export function makeRoomWarning(needed) {
  const element = h('p', { class: 'meta warn', hidden: true })
  async function look() {
    const { free } = await one('inbox/room').catch(() => ({ free: -1 })) // the page reports a stopped peer itself
    element.hidden = free < 0 || needed() <= free
    setText(element, element.hidden ? '' : said({ key: 'error.space', values: { needed_bytes: needed(), free_bytes: free } }))
    if (element.isConnected && needed()) setTimeout(look, lookEvery)
  }
  if (needed()) look()
  return element
}
