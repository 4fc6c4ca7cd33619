// The round icon of a device, and the button that has it.

import { button, h, setText, svg } from './dom.js'

const colors = 6 // the classes s1 to s6 of the style sheet
const laptop = 'M5 15V7a1 1 0 0 1 1-1h12a1 1 0 0 1 1 1v8H5ZM2.500 18h19'

/**
 * avatar returns the icon of a device. Its color depends on the ID, so that it stays when the name changes.
 * @param {string} peer
 * @returns {HTMLElement}
 */
export function avatar(peer) {
  const color = 1 + [...peer].reduce((sum, c) => sum + c.charCodeAt(0), 0) % colors
  return h('span', { class: 'avatar s' + color }, svg('svg', { 'aria-hidden': 'true', viewBox: '0 0 24 24' }, svg('path', { d: laptop })))
}

/**
 * makeCircle creates a button with the icon of a device. show sets its texts; action is for screen readers.
 * @param {string} peer
 * @param {() => unknown} press
 * @returns {{element: HTMLElement, show: (now: {name: string, state: string, action: string, away: boolean}) => void}}
 */
export function makeCircle(peer, press) {
  const title = h('bdi')
  const meta = h('span', { class: 'meta' })
  const element = button([avatar(peer), h('strong', {}, title), ' ', meta], '', press)
  element.className = 'circle'
  element.dataset.peer = peer
  return {
    element,
    show({ name, state, action, away }) {
      setText(title, name)
      setText(meta, state)
      element.setAttribute('aria-label', action + ' ' + state)
      element.classList.toggle('away', away)
    },
  }
}
