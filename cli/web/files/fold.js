// A row that shows more when it is clicked. Its icon is the button for the keyboard.

import { h, svg } from './dom.js'
import { t } from './lang.js'

/**
 * @typedef {object} Fold
 * @property {HTMLElement} head is always visible
 * @property {HTMLElement} body
 * @property {HTMLElement} toggle holds the icon
 * @property {(isOpen: boolean) => void} setOpen
 */

/**
 * @param {string} name
 * @param {HTMLElement[]} parts follow the icon in the head. A click on those of the class acts does not open the row.
 * @param {(isOpen: boolean) => void} [toggled] is called after a click
 * @returns {Fold}
 */
export function makeFold(name, parts, toggled) {
  const toggle = h('button', { type: 'button', class: 'toggle', 'aria-expanded': 'false', 'aria-label': t.detailsOf(name) })
  const head = h('div', { class: 'item head' }, toggle, parts)
  const body = h('div', { class: 'body', hidden: true })
  const setOpen = isOpen => {
    body.hidden = !isOpen
    head.classList.toggle('open', isOpen)
    toggle.setAttribute('aria-expanded', String(isOpen))
  }
  head.addEventListener('click', ({ target }) => {
    const selectsText = !toggle.contains(target) && !getSelection().isCollapsed && head.contains(getSelection().anchorNode)
    if (selectsText || target.closest('.acts')) return
    setOpen(body.hidden)
    toggled?.(!body.hidden)
  })
  return { head, body, toggle, setOpen }
}

/** @type {{fold: Fold, made: number} | undefined} */
let newest

/**
 * makeCodeFold returns the row of a code or a link. The newest one closes the one before, so that the page shows only one.
 * It is open unless the user has closed it in this tab.
 * @type {(offer: {id: string, made: string}, name: string, parts: HTMLElement[]) => Fold}
 */
export function makeCodeFold(offer, name, parts) {
  const key = 'closed-' + offer.id
  const fold = makeFold(name, parts, isOpen => isOpen ? sessionStorage.removeItem(key) : sessionStorage.setItem(key, 'yes'))
  const made = Date.parse(offer.made)
  if (newest?.made > made) return fold
  newest?.fold.setOpen(false)
  newest = { fold, made }
  fold.setOpen(!sessionStorage.getItem(key))
  return fold
}

const outlines = { message: 'M4 5h16v11h-9l-4 4v-4H4Z', request: 'M12 4v11M7.5 10.5 12 15l4.5-4.5M5 19h14' }

/** @type {(name: keyof typeof outlines) => HTMLElement} makeRowIcon returns the icon of a row that has no file. */
export const makeRowIcon = name => h('span', { class: 'fv-icon' }, svg('svg', { viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: outlines[name] })))
