// Functions for DOM elements. To prevent injection, text is only added as text, never as HTML.

import { t } from './lang.js'

/** Creates an element: h('p', { class: 'quiet', onclick: f }, 'text', another). */
export function h (name, attributes, ...children) {
  const element = document.createElement(name)
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (typeof value === 'function') element.addEventListener(key.slice(2), value)
    else if (value !== false && value !== undefined) element.setAttribute(key, value === true ? '' : value)
  }
  element.append(...children.flat().filter(child => child || child === 0))
  return element
}

export const button = (text, onclick, attributes) => h('button', { type: 'button', onclick, ...attributes }, text)

/** Sets the text only if it differs, because screen readers announce each change. */
export function setText (element, text) {
  if (element.textContent !== text) element.textContent = text
}

/** Replaces the page's content, and moves the focus to its heading. */
export function show (...children) {
  const main = document.querySelector('main')
  main.replaceChildren(...children.flat().filter(Boolean))
  const heading = main.querySelector('h1')
  heading.tabIndex = -1
  heading.focus({ preventScroll: true })
  setTitle(heading.textContent)
}

/** Sets the title of the tab. */
export const setTitle = text => { document.title = text + ' – p2pshare' }

/** Returns a button that copies a text, and the line that reports it. The element shows that text, perhaps with escapes. */
export function copier (element, text, label = t.copy) {
  const told = h('p', { role: 'status' })
  return [button(label, () => {
    // navigator.clipboard exists only in secure contexts
    getSelection().selectAllChildren(element)
    document.oncopy = event => {
      event.clipboardData.setData('text/plain', text)
      event.preventDefault()
    }
    setText(told, document.execCommand('copy') ? t.copied : t.notCopied)
    document.oncopy = null
  }, { class: 'second' }), told]
}
