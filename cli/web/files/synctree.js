// The tree in which the user chooses the parts of a synced folder that this computer keeps.

import { all } from './api.js'
import { alarm, ask, h, pages, setText, svg } from './dom.js'
import { pathIn } from './here.js'
import { t } from './lang.js'
import { makePattern } from './syncexclude.js'
import { buttonFor, isUsable, makeLoader, makeOutcome, plain } from './syncparts.js'
import { among, size, visible } from './text.js'

/** @typedef {{path: string, is_dir?: boolean, files: number, size: number, here: number, chosen: string}} Entry the folder itself has the path '' */
/** @typedef {{dir: string, name: string, exclude: string[], outcome: import('./syncparts.js').Outcome, refresh: () => void}} Tree */

const entriesPerPage = 30

/** @type {(path: string, name: string) => import('./syncparts.js').Part} */
export function makeTree(dir, name) {
  let partial = false
  let wasEmpty = false
  const loader = makeLoader(async () => {
    whole.update(sumEntries(await level.load(), partial))
    top.hidden = false
  }, () => element.open)
  const tree = { dir, name, exclude: [], outcome: makeOutcome(), refresh: loader.refresh }
  const whole = makeChoice(tree, t.allParts)
  const level = makeLevel(tree, '')
  const top = h('div', { class: 'tree', hidden: true }, whole.element, level.element)
  const element = h('details', { class: 'panel', ontoggle: loader.refresh },
    h('summary', {}, t.chooseFolders), h('p', { class: 'meta' }, t.chooseFoldersMeans), loader.element, tree.outcome.element, top)
  return {
    element,
    update(folder) {
      partial = !!folder.partial
      tree.exclude = folder.exclude ?? []
      const empty = folder.elsewhere > 0 && !folder.files && folder.state === 'current' // the user has joined, and wants to choose
      if (empty && !wasEmpty) element.open = wasEmpty = true
      loader.refresh()
      return isUsable(folder) && (folder.devices.length || folder.elsewhere)
    },
  }
}

/** @type {(entries: Entry[], partial: boolean) => Entry} */
function sumEntries(entries, partial) {
  const sum = field => entries.reduce((total, entry) => total + entry[field], 0)
  const chosen = !partial ? 'all' : entries.every(entry => entry.chosen === 'none') ? 'none' : 'some'
  return { path: '', is_dir: true, files: sum('files'), size: sum('size'), here: sum('here'), chosen }
}

/**
 * makeLevel returns the list of one directory. Its function load also loads the open directories in it.
 * @type {(tree: Tree, path: string) => {element: HTMLElement, load: () => Promise<Entry[]>}}
 */
function makeLevel(tree, path) {
  const list = h('ul', { 'aria-label': among(path) || tree.name })
  let entries = []
  const draw = () => pages(list, entries, entry => entry.path + (entry.is_dir ? '/' : ''), entry => makeEntry(tree, entry), t.emptyFolder, draw, entriesPerPage)
  return {
    element: h('div', {}, list),
    async load() {
      const listed = await all('sync/entries', { path: pathIn(tree.dir, path) }, Infinity)
      entries = listed.filter(entry => !entry.is_dir || !tree.exclude.includes(makePattern(entry.path)))
      draw()
      for (const row of list.rows.values()) await row.load?.()
      return entries
    },
  }
}

/** @type {(tree: Tree, entry: Entry) => {element: HTMLElement, update: (entry: Entry) => void, load?: () => unknown}} */
function makeEntry(tree, { path, is_dir: isDir }) {
  const { element, update } = makeChoice(tree, visible(path.split('/').pop()))
  if (!isDir) return { element: h('li', {}, element), update }
  const level = makeLevel(tree, path)
  level.element.hidden = true
  const toggle = h('button', { type: 'button', class: 'plain', 'aria-expanded': 'false', 'aria-label': t.onThing(t.show, among(path)), onclick() {
    level.element.hidden = !level.element.hidden
    toggle.setAttribute('aria-expanded', String(!level.element.hidden))
    tree.refresh()
  } }, svg('svg', { 'aria-hidden': 'true', viewBox: '0 0 24 24' }, svg('path', { d: 'm9 5 7 7-7 7' })))
  return { element: h('li', {}, toggle, element, level.element), update, load: () => level.element.hidden || level.load() }
}

/**
 * makeChoice returns a check box that always shows the peer's state. A click on a partly chosen entry fetches it.
 * @type {(tree: Tree, label: string) => {element: HTMLElement, update: (entry: Entry) => void}}
 */
function makeChoice(tree, label) {
  /** @type {Entry} */
  let entry
  const meta = h('span', { class: 'meta' })
  const box = h('input', { type: 'checkbox', async onchange() {
    update(entry)
    if (box.hasAttribute('aria-busy')) return
    box.setAttribute('aria-busy', 'true')
    await (entry.chosen === 'all' ? freeEntry : fetchEntry)(tree, entry).catch(alarm)
    box.removeAttribute('aria-busy')
    tree.refresh()
  } })
  // Without this button, the rest of a partly chosen entry could be freed only after downloading all of it.
  const free = plain(buttonFor(t.freeRest, label, () => freeEntry(tree, entry).finally(tree.refresh)))
  function update(/** @type {Entry} */ now) {
    const { chosen, files, here } = entry = now
    box.checked = chosen === 'all'
    box.indeterminate = chosen === 'some'
    free.hidden = chosen !== 'some' || !here
    const place = here < files && (here ? t.filesHere(here) : chosen === 'all' ? t.notHereYet : t.notHere)
    setText(meta, [entry.is_dir && t.files(files), size(entry.size), place].filter(Boolean).join(' · '))
  }
  return { element: h('div', { class: 'choice' }, h('label', { class: 'check' }, box, h('span', {}, h('bdi', {}, label), meta)), free), update }
}

/**
 * fetchEntry does not wait for the files, because a browser has only a few connections. The rows show how many have arrived.
 * @type {(tree: Tree, entry: Entry) => Promise<void>}
 */
async function fetchEntry({ dir, outcome }, { path }) {
  const result = await outcome.run('sync/fetch', { path: pathIn(dir, path), detached: true }, t.startingFetch)
  outcome.show({ ...result, waiting: 0 }, '')
}

/** @type {(tree: Tree, entry: Entry) => Promise<void>} */
async function freeEntry({ dir, name, outcome }, { path }) {
  if (!await ask(t.freeAsk(among(path) || name), t.freeMeans, t.freeYes)) return
  const result = await outcome.run('sync/free', { path: pathIn(dir, path) }, t.freeing)
  outcome.show(result, result.freed ? t.freed(t.files(result.freed), size(result.freed_size ?? 0), result.holders.map(among).join(', ')) : t.nothingFreed)
}
