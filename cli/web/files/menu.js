// The menu with the further actions of a row. It closes on Escape, and on a click elsewhere.

import { h } from './dom.js'
import { t } from './lang.js'

const gap = 4 // pixels
const heightMax = 220 // pixels

/** @type {{menu: HTMLElement, opener: HTMLElement} | undefined} */
let opened

const placeOpenMenu = () => opened && place(opened.menu, opened.opener)
addEventListener('scroll', placeOpenMenu, { capture: true, passive: true })
addEventListener('resize', placeOpenMenu)

addEventListener('pointerdown', ({ target }) => {
  if (!opened?.menu.parentElement.contains(/** @type {Node} */ (target))) closeMenu()
})

addEventListener('keydown', ({ key }) => {
  if (key !== 'Escape') return
  if (opened?.menu.contains(document.activeElement)) opened.opener.focus({ preventScroll: true })
  closeMenu()
})

function closeMenu() {
  if (!opened) return
  opened.menu.hidden = true
  opened.opener.setAttribute('aria-expanded', 'false')
  opened = undefined
}

/**
 * @param {string} name of the row
 * @param {() => (HTMLElement | false | undefined)[]} listActions is called each time that the menu opens
 * @returns {HTMLElement}
 */
export function makeMenu(name, listActions) {
  const opener = h('button', { type: 'button', class: 'plain dots', title: t.moreActions, 'aria-label': t.onThing(t.moreActions, name), 'aria-expanded': 'false' }, '⋯')
  const menu = h('div', { class: 'menu', hidden: true, role: 'group', 'aria-label': t.moreActions })
  opener.addEventListener('click', () => {
    const wasOpen = !menu.hidden
    closeMenu()
    if (wasOpen) return

    menu.replaceChildren(...listActions().filter(Boolean))
    menu.hidden = false
    opener.setAttribute('aria-expanded', 'true')
    opened = { menu, opener }
    placeOpenMenu()
  })
  menu.addEventListener('click', () => { // before the action, so that its dialog gives the focus back to the row
    opener.focus({ preventScroll: true })
    closeMenu()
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
