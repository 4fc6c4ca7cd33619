// Says how often and how long a code or a link works, and lets the user lift the limit.

import { post } from './api.js'
import { button, setText } from './dom.js'
import { t } from './lang.js'
import { clock } from './text.js'

/** @typedef {{uses?: number, expires: string}} Terms */

export const manyUses = 10000 // the most that the peer allows

/** @type {(offer: Terms) => boolean} Each use lowers the number, so any large one stands for manyUses. */
export const hasNoLimit = offer => offer.uses > 1000

/** @type {(offer: Terms) => string} */
export function describeUses(offer) {
  const time = clock(offer.expires)
  if (!offer.uses) return t.untilTime(time)
  return hasNoLimit(offer) ? t.worksUntil(time) : t.worksTimes(offer.uses, time)
}

/** @type {(id: string) => {element: HTMLElement, update: (offer: Terms) => void}} */
export function makeLimitLifter(id) {
  const element = button('', '', () => post('offers/uses', { id, uses: manyUses }))
  return {
    element,
    update(offer) {
      element.hidden = !offer.uses || hasNoLimit(offer)
      setText(element, offer.uses > 1 ? t.liftLimit : t.letWorkUntil(clock(offer.expires)))
    },
  }
}
