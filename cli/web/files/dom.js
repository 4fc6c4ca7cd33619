// Functions for DOM elements. To prevent injection, text is only added as text, never as
// HTML.

import { t } from './lang.js'
import { drawInTime } from './ticking.js'
import { said } from './words.js'

// $ returns the element with this ID. Its type allows any further property, such as the fields of a form.
/** @type {(id: string) => HTMLElement & Record<string, any>} */
export const $ = id => document.getElementById(id)

// h creates an element: h('p', {class: 'quiet', onclick: f}, 'text', another).
export function h(name, attributes = {}, ...children) {
  return fill(document.createElement(name), attributes, children)
}

export function svg(name, attributes = {}, ...children) {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children)
}

function fill(element, attributes, children) {
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(key.slice(2), value)
    else if (value === true) element.setAttribute(key, '')
    else if (value !== false && value !== undefined && value !== null) element.setAttribute(key, value)
  }
  for (const child of children.flat()) {
    if (child !== null && child !== undefined && child !== false && child !== '') element.append(child)
  }
  return element
}

// setText sets the text only if it differs, because screen readers announce each change.
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text
}

// setChildren gives an element these children, without false ones. Those that it has already keep the focus.
export function setChildren(element, ...children) {
  const wanted = children.filter(Boolean)
  for (const child of [...element.children]) if (!wanted.includes(child)) child.remove()
  wanted.forEach((child, i) => { if (element.children[i] !== child) element.insertBefore(child, element.children[i] ?? null) })
}

const firstControl = row => [...row?.querySelectorAll('a, button') ?? []].find(control => control.offsetParent)

// keyed updates the children of a list to match items. make(item) creates a row, and
// returns {element, update}. The row is kept as long as its key exists, so that it keeps
// the focus and the selection.
export function keyed(list, items, key, make, none) {
  const rows = list.rows ??= new Map()
  const keys = new Set(items.map(key))
  for (const [k, row] of rows) {
    if (keys.has(k)) continue
    if (row.element.contains(document.activeElement)) {
      const next = row.element.nextElementSibling ?? row.element.previousElementSibling
      const to = firstControl(next) ?? document.querySelector('main > section:not([hidden]) h1')
      row.element.remove()
      to?.focus()
    } else row.element.remove()
    rows.delete(k)
  }
  list.querySelector(':scope > .none')?.remove()
  let before = list.firstElementChild
  for (const item of items) {
    const k = key(item)
    let row = rows.get(k)
    if (!row) rows.set(k, row = make(item))
    drawInTime(row.element, () => row.update?.(item))
    if (row.element === before) before = before.nextElementSibling
    else list.insertBefore(row.element, before)
  }
  if (!items.length && none) list.append(h('li', { class: 'none' }, none))
}

// pages is like keyed, but shows a long list in steps, with a button that shows more and
// calls redraw. total is larger than the number of items if redraw can load more.
export function pages(list, items, key, make, none, redraw, step = 100, total = items.length) {
  list.shownMax ??= step
  if (!list.more) {
    list.more = button('', '', async () => {
      const last = list.lastElementChild
      list.shownMax += step
      redraw()
      firstControl(last?.nextElementSibling)?.focus()
    })
    list.after(h('p', { class: 'row center' }, list.more))
  }
  keyed(list, items.slice(0, list.shownMax), key, make, none)
  const left = total - list.shownMax
  list.more.parentElement.hidden = left <= 0
  if (left > 0) {
    setText(list.more, t.showMore(Math.min(step, left), left > step && left))
    list.more.setAttribute('aria-label', list.more.textContent + ', ' + (list.getAttribute('aria-label') ?? ''))
  }
}

// showFilter shows the field that filters a list only if the list is long, or is being filtered.
export function showFilter(field, rows) { field.closest('label').hidden = rows < 8 && !field.value && document.activeElement !== field }

// soon returns a function that combines all calls within ms milliseconds into one call of
// f.
export function soon(f, ms = 60) {
  let due
  return () => { due ??= setTimeout(() => { due = undefined; f() }, ms) }
}

for (const id of ['told', 'alarm']) $(id).addEventListener('click', () => { $(id).textContent = '' })

function clearAlarm() { for (const element of document.querySelectorAll('#alarm, #dialog-alarm')) element.textContent = '' }

document.addEventListener('input', clearAlarm) // the user is correcting the error

let fading
// tell shows a message, which screen readers also announce.
export function tell(text) {
  $('told').textContent = text
  clearTimeout(fading)
  fading = setTimeout(() => { $('told').textContent = '' }, 6000)
}

let calming
// alarm shows an error of the API or of this page.
export function alarm(error) {
  if (error.name === 'AbortError') return
  if ($('dialog').open) { // it would cover the usual message
    $('dialog-alarm').textContent = said(error)
    $('dialog-alarm').scrollIntoView({ block: 'nearest' })
    return
  }
  $('told').textContent = ''
  $('alarm').textContent = said(error)
  clearTimeout(calming)
  calming = setTimeout(() => { $('alarm').textContent = '' }, 12000)
}

// act returns an event handler that runs work and shows its errors. Meanwhile it marks the
// button as busy. It does not disable the button, because that would remove the focus.
export function act(work) {
  return async event => {
    event.preventDefault()
    const button = event.submitter ?? event.currentTarget
    if (button.getAttribute('aria-busy')) return
    button.setAttribute('aria-busy', 'true')
    clearAlarm() // of an earlier attempt
    try {
      await work(event)
    } catch (error) {
      alarm(error)
    }
    button.removeAttribute('aria-busy')
  }
}

export function button(text, label, work) {
  return h('button', { type: 'button', 'aria-label': label || undefined, onclick: act(work) }, text)
}

/** @type {(name: string, work: () => any) => HTMLElement} remover returns the button × of a row or a notice. */
export const remover = (name, work) => Object.assign(button('×', t.onThing(t.remove, name), work), { className: 'plain remover', title: t.remove })

/** @type {(cross: HTMLElement, isShown: boolean) => void} showRemover also lets the row make room for its ×. */
export function showRemover(cross, isShown) {
  cross.hidden = !isShown
  cross.parentElement.classList.toggle('removable', isShown)
}

// copier returns a button that copies text. Browsers provide navigator.clipboard only to
// pages on this machine; pages that other machines load over plain HTTP use execCommand.
export function copier(text, copied, label = t.copy, said = label) {
  return button(label, said, async event => {
    if (navigator.clipboard) await navigator.clipboard.writeText(text)
    else {
      const field = h('textarea', { readonly: true, class: 'unseen' }, text)
      event.target.after(field)
      field.select()
      const done = document.execCommand('copy')
      field.remove()
      event.target.focus()
      if (!done) throw new Error(t.cantCopy)
    }
    tell(copied)
  })
}

/** @type {(value?: undefined) => void} */
let dialogEnded = () => {}
$('dialog').addEventListener('close', () => { if (!$('dialog').open) dialogEnded() }) // otherwise it is a late event of an earlier dialog
$('dialog').addEventListener('close', () => document.body.classList.toggle('asking', $('dialog').open))

/**
 * addStepForBack lets Back close the dialog and stay on the page. The step remains if the dialog is closed otherwise,
 * because taking it back would race with the next change of the view.
 * @returns {void}
 */
function addStepForBack() {
  if (history.state === 'dialog') return
  history.replaceState('below dialog', '')
  history.pushState('dialog', '')
}

addEventListener('popstate', ({ state }) => {
  if (state !== 'below dialog') return
  history.replaceState(null, '')
  if ($('dialog').open) $('dialog').close()
  else history.back() // the user has seen no step yet
})

// openDialog opens the dialog, or replaces its content. Its promise resolves when that content is gone.
export function openDialog(title, ...children) {
  const dialog = $('dialog')
  dialogEnded()
  $('told').textContent = ''
  dialog.replaceChildren(h('h2', { id: 'dialog-h', tabindex: -1, autofocus: true }, h('bdi', {}, title)),
    h('p', { id: 'dialog-alarm', class: 'bad', role: 'alert' }), ...children.flat(2).filter(Boolean))
  dialog.classList.toggle('wide', !!dialog.querySelector(':scope > .fv'))
  if (dialog.open) $('dialog-h').focus()
  else dialog.showModal()
  document.body.classList.add('asking')
  addStepForBack()
  return new Promise(resolve => { dialogEnded = resolve })
}

// show shows something in the dialog.
export function show(title, ...children) {
  openDialog(title, children, h('p', { class: 'end' }, h('button', { type: 'button', onclick: () => $('dialog').close() }, t.close)))
}

// ask shows a question with a text or with elements, and reports whether the user agreed. It then first
// runs work. If that fails, the dialog stays open with the error.
export async function ask(title, content, yes, work, no = t.cancel) {
  let agreed = false
  const form = h('form', { onsubmit: act(async () => {
    await work?.()
    agreed = true
    if (form.isConnected) $('dialog').close()
  }) }, typeof content === 'string' ? content && h('p', {}, content) : content,
  h('p', { class: 'row end' }, h('button', { class: 'main', value: 'yes' }, yes), h('button', { type: 'button', onclick: () => $('dialog').close() }, no)))
  await openDialog(title, form)
  return agreed
}
