// The menu with the further actions of a row. The browser closes it on Escape, and on a click elsewhere.

import { h } from './dom.js'
import { t } from './lang.js'

const gap = 4 // pixels
const heightMax = 220 // pixels

let placeOpenMenu = () => {}
addEventListener('scroll', () => placeOpenMenu(), { capture: true, passive: true })
addEventListener('resize', () => placeOpenMenu())

/**
 * @param {string} name of the row
 * @param {() => (HTMLElement | false | undefined)[]} listActions is called each time that the menu opens
 * @returns {HTMLElement}
 */
export function makeMenu(name, listActions) {
  const opener = h('button', { type: 'button', class: 'plain dots', title: t.moreActions, 'aria-label': t.onThing(t.moreActions, name) }, '⋯')
  const menu = h('div', { class: 'menu', popover: 'auto', role: 'group', 'aria-label': t.moreActions })
  opener.popoverTargetElement = menu
  menu.addEventListener('beforetoggle', ({ newState }) => {
    if (newState !== 'open') return
    menu.replaceChildren(...listActions().filter(Boolean))
    placeOpenMenu = () => place(menu, opener)
    placeOpenMenu()
  })
  menu.addEventListener('click', () => { // before the action, so that its dialog gives the focus back to the row
    opener.focus({ preventScroll: true })
    menu.hidePopover()
  }, { capture: true })
  return h('div', {}, opener, menu)
}

/** @type {(menu: HTMLElement, opener: HTMLElement) => void} place puts a menu below its button, or above if only there is room. */
function place(menu, opener) {
  const { top, right, bottom } = opener.getBoundingClientRect()
  const { clientWidth, clientHeight } = document.documentElement
  const opensDown = clientHeight - bottom > Math.min(top, heightMax)
  menu.style.right = Math.max(gap, clientWidth - right) + 'px'
  menu.style.top = opensDown ? bottom + gap + 'px' : 'auto'
  menu.style.bottom = opensDown ? 'auto' : clientHeight - top + gap + 'px'
}
