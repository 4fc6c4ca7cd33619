// A dialog in which the user chooses a folder or a file of the peer's computer. A browser's own
// dialog reveals no paths, so it can only be used to make copies.

import { one, post } from './api.js'
import { $, alarm, button, h, openDialog, setText } from './dom.js'
import { lastName, pathIn } from './here.js'
import { t } from './lang.js'
import { thumbnail } from './pictures.js'
import { size, visible } from './text.js'

const placeName = place => t.places[place.kind] ?? visible(place.name)

// browse returns the chosen { path, name }, or null if the user cancels. With files, the user may also
// choose a file. options is an element that is shown above the buttons. newName is its field for a new folder.
// The dialog begins in the folder start, if that exists. With top, it lists only what is below that folder.
/** @returns {Promise<{ path: string, name: string } | null>} */
export async function browse(title, { files = false, options = undefined, newName = undefined, top = undefined, start = top } = {}) {
  let current, chosen
  let currentName = ''
  let turn = 0 // number of the newest request
  const choose = path => {
    chosen = { path, name: lastName(path) }
    $('dialog').close()
  }
  const trail = h('p', { class: 'trail' })
  const rows = h('ul', { class: 'entries', tabindex: -1, 'aria-label': t.inside })
  const yes = button('', '', () => choose(current))
  yes.className = 'main'
  yes.hidden = true
  const nameChoice = () => setText(yes, t.chooseThis(visible(newName?.value.trim() ?? '') || currentName))
  newName?.addEventListener('input', nameChoice)

  const makeRow = (thing, name, about, work) => {
    const element = button('', '', event => event.detail < 2 && work()) // the second click of a double click would choose whatever has appeared there
    element.append(thumbnail(thing), h('bdi', {}, name), ' ', h('span', { class: 'meta' }, about))
    return h('li', {}, element)
  }
  const makeStep = (name, path) => Object.assign(button(name, '', () => enter(path)), { className: 'plain' })
  const addEntries = page => {
    rows.append(...(page.entries ?? []).map(e => e.kind === 'dir' ? makeRow(e, visible(e.name), '', () => enter(e.path))
      : makeRow(e, visible(e.name), size(e.size ?? 0), () => choose(e.path))))
    if (!page.next) return
    const more = h('li', {}, button(t.showMoreEntries, '', async () => {
      const next = await one('folders', { path: page.path, files, after: page.next })
      if (!more.isConnected) return
      addEntries(next)
      more.nextElementSibling?.firstChild.focus()
      more.remove()
    }))
    rows.append(more)
  }
  async function enter(path) {
    const mine = ++turn
    const page = await one('folders', path ? { path, files } : {})
    if (mine !== turn) return
    current = page.path
    const steps = top ? listStepsFrom(top, page) : [{ name: t.allPlaces, path: undefined }, ...stepsTo(page)]
    trail.replaceChildren(...steps.flatMap((step, i) => [i ? '›' : '', makeStep(step.name, step.path)]))
    rows.replaceChildren()
    if (path) addEntries(page)
    else rows.append(...page.places.map(place => makeRow({ kind: 'dir' }, placeName(place), '', () => enter(place.path))))
    if (!rows.children.length) rows.append(h('li', { class: 'quiet' }, files ? t.emptyFolder : t.noFolderInside))
    yes.hidden = !path || path === top
    currentName = steps.at(-1)?.name ?? ''
    nameChoice()
    rows.scrollTop = 0
    rows.focus()
  }

  const typed = h('input', { name: 'path', value: top && pathIn(top, ''), required: true, autocomplete: 'off', spellcheck: 'false', placeholder: files && t.pathExample })
  const closed = openDialog(title, trail, rows, options,
    h('p', { class: 'row' }, yes, button(t.cancel, '', () => $('dialog').close())),
    h('details', {}, h('summary', {}, t.typePath), h('form', { class: 'row', onsubmit(event) {
      event.preventDefault()
      choose(typed.value.trim())
    } }, h('label', { class: 'grow' }, t.wholePath, typed), h('button', {}, t.choose))))
  enter(start).catch(() => enter(top)).catch(alarm)
  await closed
  return chosen ?? null
}

// stepsTo returns the folders that lead to a page's folder, from the nearest well-known place.
function stepsTo({ trail = [], places = [] }) {
  const placeAt = step => places.find(place => place.path === step.path)
  return trail.slice(Math.max(0, trail.findLastIndex(placeAt)))
    .map(step => ({ path: step.path, name: placeAt(step) ? placeName(placeAt(step)) : visible(step.name) }))
}

/** @type {(top: string, page: {trail: {path: string, name: string}[]}) => {path: string, name: string}[]} */
const listStepsFrom = (top, { trail }) => trail.filter(step => step.path.startsWith(top)).map(step => ({ ...step, name: visible(step.name) }))

/**
 * browseOrName returns the path of a folder that exists, or of a new one in it. It returns nothing if the user cancels.
 * @type {(title: string, start?: string) => Promise<string | undefined>}
 */
export async function browseOrName(title, start) {
  const name = h('input', { name: 'name', autocomplete: 'off' })
  const folder = await browse(title, { options: h('label', {}, t.newFolderInIt, name), newName: name, start })
  return folder && name.value.trim() ? pathIn(folder.path, name.value.trim()) : folder?.path
}

/** @type {(name: string) => Promise<string | undefined>} browseElsewhere asks where to save something, and begins at the last answer. */
export async function browseElsewhere(name) {
  const { elsewhere } = await one('folders')
  const dir = await browseOrName(t.saveElsewhereAsk(name), elsewhere)
  if (dir && dir !== elsewhere) await post('folders/elsewhere', { path: dir }).catch(() => {}) // a full disk must not block the way to another one
  return dir
}
