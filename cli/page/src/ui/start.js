// The page without a link: a field for one, and the computers that this browser remembers.

import { visible, visibleText } from '../../../web/files/visible.js'
import { button, h, setText, show } from './dom.js'
import { size, t } from './lang.js'
import { installer } from './phone.js'
import { computers, forget } from './store.js'

/**
 * Shows the field for a link, with a message if the present link can't be opened. Computers are
 * shown if send(computer) can send files to them; shared is what the user has shared with this page.
 */
export function showStart (/** @type {{ problem?: any, shared?: any, send?: Function }} */ { problem, shared, send } = {}) {
  const alarm = h('p', { role: 'alert', class: 'alarm' })
  const field = h('input', { autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false', required: true })
  const form = h('form', {
    onsubmit (event) {
      event.preventDefault()
      const link = fragmentOf(field.value)
      if (!link) return setText(alarm, t.errors['bad-link'])
      if ('#' + link === location.hash) location.reload()
      location.hash = link // which opens it; see main.js
    }
  }, h('label', {}, t.linkLabel, field), h('p', { class: 'quiet' }, t.linkHelp), alarm, h('button', {}, t.open))

  const list = h('ul', { 'aria-label': t.yourComputers })
  const draw = () => list.replaceChildren(...computers().map(computer => h('li', {},
    button(visible(computer.name), () => send(computer), { class: 'grow' }),
    button(t.remove, () => { forget(computer.id); draw() }, { class: 'small', 'aria-label': t.removeLabel(visible(computer.name)) }))))
  draw()

  const places = send && [list, !list.children.length && h('p', { class: 'quiet' }, t.noComputers), installer()]
  if (shared) show(h('h1', {}, shared.files.length ? t.sendWhere(shared.files.length) : t.sendTextWhere), content(shared), places)
  else {
    show(problem ? [h('h1', {}, t.linkFails), h('p', { role: 'alert' }, problem), h('h2', {}, t.otherLink)] : h('h1', {}, t.openLink),
      form, places && [h('h2', {}, t.yourComputers), ...places])
  }
}

// Another website can also share something in the user's name, so the user must see what it is.
const content = ({ files, text }) => [
  h('ul', {}, files.map(file => h('li', {}, h('bdi', {}, visible(file.name)), h('small', {}, size(file.size))))),
  text && h('p', { class: 'text', dir: 'auto', tabindex: 0 }, visibleText(text))
]

/** Returns the part of a link after the page's address, also if it was pasted alone or as p2pshare:… */
export function fragmentOf (text) {
  const link = text.trim().replace(/\s+/g, '')
  return link.includes('#') ? link.slice(link.indexOf('#') + 1) : link.replace(/^p2pshare:/, '')
}
