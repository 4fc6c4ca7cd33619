// Keeps Send and Receive in view on the first page. Beside the transfers, their column sticks to the window. On a narrow
// screen, a box that is out of view has a button at the bottom that leads to it.

import { $ } from './dom.js'

/** @type {{button: HTMLElement, box: HTMLElement, findControl: () => HTMLElement}[]} */
const shortcuts = [
  { button: $('to-send'), box: $('stage'), findControl: () => $('receivers').querySelector('button') },
  { button: $('to-receive'), box: $('get').parentElement, findControl: () => $('get').what },
]

/** @returns {void} */
export function start() {
  for (const { button, box, findControl } of shortcuts) {
    button.addEventListener('click', () => {
      box.scrollIntoView()
      findControl().scrollIntoView({ block: 'nearest' }) // a low window has no room for the whole box
      findControl().focus({ preventScroll: true })
    })
  }
  const sizes = new ResizeObserver(() => {
    $('begin').style.setProperty('--height', $('begin').offsetHeight + 'px')
    $('send').classList.toggle('unused', !$('send').querySelector('#now li, #activity li, #find:not([hidden])'))
    drawShortcuts()
  })
  for (const part of ['inbox', 'now', 'find', 'begin', 'activity']) sizes.observe($(part))
  for (const type of ['scroll', 'resize']) addEventListener(type, drawShortcuts)
}

/** @returns {void} */
function drawShortcuts() {
  for (const { button, findControl } of shortcuts) button.hidden = isInView(findControl())
  $('shortcuts').classList.toggle('needed', shortcuts.some(({ button }) => !button.hidden))
}

/** @type {(control: HTMLElement) => boolean} The waiting offers cover the top of the page, and the shortcuts its bottom. */
function isInView(control) {
  const { top, bottom } = control.getBoundingClientRect()
  const middle = (top + bottom) / 2
  return middle > $('inbox').getBoundingClientRect().bottom && middle < $('shortcuts').getBoundingClientRect().top
}
