// The folder view: a list of files, or a grid if most of them are pictures. It does not depend on the web
// interface: the pages for guests (cli/internal/control/gateway) and for links (cli/page) also use it.

import { fileIcon, isPicture, isViewable, make, makeName } from './folderview-icon.js'
import { Ticks } from './folderview-ticks.js'
import { showViewer } from './folderview-viewer.js'
import { visible } from './visible.js'

/** @import { Source } from './folderview-icon.js' */

/** @typedef {import('./folderview-icon.js').Entry} Entry */

/**
 * @typedef {object} Options
 * @property {string} name of the outermost folder
 * @property {Record<string, any>} words the section folderView of cli/language
 * @property {(bytes: number) => string} size
 * @property {(folder?: Entry) => Entry[] | Promise<Entry[]>} list returns what is directly in a folder, or in the outermost one
 * @property {(entry: Entry) => Source} [thumbnail]
 * @property {(entry: Entry, signal: AbortSignal) => Source} [picture] without it, the viewer enlarges the thumbnail
 * @property {(entry: Entry) => string | undefined} [address] of the link that opens an entry that is neither picture nor video
 * @property {(entries: Entry[], all: boolean) => any} [download] gets entries of any depth, and whether they are the whole outermost
 *   folder. Without it, there are no ticks
 * @property {(entry: Entry) => (() => void) | void} [save] saves the file in the viewer. If it returns a function, the viewer closes and calls it
 * @property {(ticked: number) => string} [downloadText]
 * @property {(error: Error) => string} [explain]
 * @property {(folder?: Entry) => Element[]} [actions] returns further buttons for the bar of a folder
 */

const batch = 120 // rows that are added when the end of the list comes into sight

/** @type {(entry: Entry) => boolean} */
const isViewed = entry => entry.kind !== 'dir' && isViewable(entry.name)

/** @type {(entry: Entry) => boolean} A folder has the size 0 if that is unknown. */
const hasSize = entry => entry.kind === 'dir' ? entry.size > 0 : entry.size >= 0

const { compare } = new Intl.Collator(undefined, { numeric: true })

/** @type {(entries: Entry[]) => Entry[]} */
const sortEntries = entries => [...entries].sort((a, b) => Number(b.kind === 'dir') - Number(a.kind === 'dir') || compare(a.name, b.name))

/** @type {(options: Options) => HTMLElement} */
export const folderView = options => new FolderView(options).element

/**
 * listerOf returns Options.list for all files of a tree. Their paths have slashes. A folder needs no entry of its own.
 * @param {{ path: string, kind?: string, size?: number }[]} tree
 * @returns {(folder?: Entry) => Entry[]}
 */
export const listerOf = tree => folder => {
  const prefix = folder ? folder.path + '/' : ''
  const children = new Map()
  for (const entry of tree.filter(entry => entry.path.startsWith(prefix))) {
    const [name, below] = entry.path.slice(prefix.length).split('/')
    if (!below) children.set(name, { ...entry, name })
    else if (!children.has(name)) children.set(name, { name, path: prefix + name, kind: 'dir' })
  }
  return [...children.values()]
}

class FolderView {
  /** @type {Entry[]} the folders that the user has entered, outermost first */
  folders = []
  /** @type {Entry[]} */
  entries = []
  ticks = new Ticks()
  /** @type {Element[]} */
  actions = []
  /** @type {{ row: HTMLElement, tick?: HTMLInputElement, opener: HTMLElement }[]} for the first entries */
  rows = []
  current = 0 // the only row at which the Tab key stops
  anchor = 0 // the row at which a range of ticks begins
  turn = 0 // number of the newest call of enter

  /** @param {Options} options */
  constructor(options) {
    const { words } = this.options = options
    this.trail = make('p', { className: 'fv-trail' })
    this.all = make('input', { type: 'checkbox', className: 'fv-tick', onchange: () => this.tickRange(0, this.entries.length - 1, this.all.checked) })
    this.allLabel = make('label', { hidden: true }, this.all, words.selectAll)
    this.summary = make('p', { className: 'fv-summary', role: 'status' })
    this.button = make('button', { type: 'button', className: 'fv-download', hidden: true, onclick: () => this.download() })
    this.problem = make('p', { className: 'fv-problem', role: 'alert' })
    this.list = make('ul', { 'aria-label': words.files, onkeydown: event => this.press(event) })
    this.end = new IntersectionObserver(changes => changes.some(change => change.isIntersecting) && this.addRows(this.rows.length))
    this.element = make('div', { className: 'fv' },
      make('div', { className: 'fv-bar' }, this.trail, this.allLabel, this.summary, this.button, this.problem),
      this.list, make('p', { className: 'fv-keys' }, words.keys(!!options.download)))
    this.enter([])
  }

  /** @param {Entry[]} folders */
  async enter(folders) {
    const turn = ++this.turn
    this.problem.textContent = ''
    this.summary.textContent = this.options.words.loading
    try {
      const folder = folders.at(-1)
      const entries = this.ticks.opened.get(folder) ?? sortEntries(await this.options.list(folder))
      if (turn !== this.turn) return
      this.ticks.open(folder, entries)
      this.show(folders, entries)
    } catch (error) {
      if (turn !== this.turn) return
      this.summary.textContent = ''
      this.report(error)
    }
  }

  /** @param {Error} error */
  report(error) { this.problem.textContent = this.options.explain?.(error) ?? error.message }

  /**
   * @param {Entry[]} folders
   * @param {Entry[]} entries
   */
  show(folders, entries) {
    const files = entries.filter(entry => entry.kind !== 'dir')
    const left = this.folders[folders.length]
    this.folders = folders
    this.entries = entries
    this.rows = []
    this.current = this.anchor = 0
    this.list.className = 2 * files.filter(file => isPicture(file.name)).length > files.length ? 'fv-grid' : 'fv-list'
    this.list.replaceChildren()
    this.addRows(0)
    this.drawTrail()
    this.drawActions()
    this.drawBar()
    if (this.turn === 1) return // the page decides where the focus begins
    if (entries.length) this.focus(Math.max(0, entries.indexOf(left)))
    else this.trail.querySelector('button')?.focus()
  }

  drawTrail() {
    const names = [this.options, ...this.folders].map(({ name }) => make('bdi', {}, visible(name)))
    this.trail.hidden = !this.folders.length
    this.trail.replaceChildren(...names.flatMap((name, depth) => depth === this.folders.length ? name
      : [make('button', { type: 'button', onclick: () => this.enter(this.folders.slice(0, depth)) }, name), '›']))
  }

  drawActions() {
    for (const action of this.actions) action.remove()
    this.actions = this.options.actions?.(this.folders.at(-1)) ?? []
    this.button.before(...this.actions)
  }

  drawBar() {
    const { words, size, download, downloadText = words.download } = this.options
    const ticked = this.ticks.list(undefined, this.folders)
    const meant = ticked.length ? ticked : this.entries
    const files = meant.filter(entry => entry.kind !== 'dir')
    const folders = meant.length - files.length
    const bytes = meant.every(hasSize) ? meant.reduce((sum, entry) => sum + entry.size, 0) : 0
    const counts = ticked.length ? [words.selected(ticked.length)] : [folders && words.folderCount(folders), files.length && words.fileCount(files.length)]
    this.summary.textContent = [...counts, bytes > 0 && size(bytes)].filter(Boolean).join(' · ') || words.empty
    this.allLabel.hidden = !download || !this.entries.length
    this.drawTick(this.all, this.folders.at(-1))
    this.button.hidden = !download || !meant.length
    this.button.textContent = downloadText(ticked.length)
  }

  /** @type {(tick: HTMLInputElement, entry?: Entry) => void} */
  drawTick(tick, entry) {
    tick.checked = this.ticks.has(entry)
    tick.indeterminate = !tick.checked && this.ticks.list(entry).length > 0
  }

  async download() {
    if (this.button.hasAttribute('aria-busy')) return
    this.button.setAttribute('aria-busy', 'true')
    this.problem.textContent = ''
    const ticked = this.ticks.list()
    const folder = this.folders.at(-1)
    try {
      if (ticked.length) await this.options.download(ticked, this.ticks.has())
      else await this.options.download(folder ? [folder] : this.entries, !folder)
    } catch (error) {
      this.report(error)
    }
    this.button.removeAttribute('aria-busy')
  }

  /** @param {number} index the row that is needed. A batch of rows after it is added too. */
  addRows(index) {
    for (let i = this.rows.length; i < Math.min(index + batch, this.entries.length); i++) {
      this.rows.push(this.makeRow(i))
      this.list.append(this.rows[i].row)
    }
    this.end.disconnect()
    if (this.rows.length < this.entries.length) for (const { row } of this.rows.slice(-batch / 4)) this.end.observe(row)
  }

  /** @param {number} index */
  makeRow(index) {
    const { words, size, thumbnail, address, download } = this.options
    const entry = this.entries[index]
    const name = visible(entry.name)
    const tabIndex = index === this.current ? 0 : -1
    const href = !isViewed(entry) && address?.(entry)
    const does = href ? { href, target: entry.kind === 'dir' ? '' : '_blank', rel: 'noopener noreferrer' } : { type: 'button', onclick: event => this.open(index, event) }
    const about = [entry.kind !== 'dir' && entry.date, hasSize(entry) && size(entry.size)]
    const opener = make(href ? 'a' : 'button', { ...does, className: 'fv-open', tabIndex }, fileIcon(entry, thumbnail && (() => thumbnail(entry))),
      makeName(name), ' ', make('span', { className: 'fv-about' }, about.filter(Boolean).join(' · ')))
    const tick = download && make('input', { type: 'checkbox', className: 'fv-tick', tabIndex,
      'aria-label': words.selectThing(name), onclick: event => this.toggle(index, event.shiftKey) })
    if (tick) this.drawTick(tick, entry)
    const note = entry.note && make('p', { className: 'note', dir: 'auto' }, visible(entry.note))
    const row = make('li', note ? { className: 'noted' } : {}, tick && make('label', {}, tick), opener, note)
    row.addEventListener('focusin', () => this.setCurrent(index))
    return { row, tick, opener }
  }

  /**
   * @param {number} index
   * @param {MouseEvent} event
   */
  async open(index, event) {
    const entry = this.entries[index]
    if (event.detail > 1) return // the second click of a double click would open whatever has appeared there
    if (event.shiftKey || event.ctrlKey || event.metaKey) return this.toggle(index, event.shiftKey)
    if (entry.kind === 'dir') return this.enter([...this.folders, entry])
    if (!isViewed(entry)) return this.toggle(index, false)
    const ticks = this.options.download && { has: entry => this.ticks.has(entry), toggle: entry => this.toggle(this.entries.indexOf(entry), false) }
    const last = await showViewer(this.element, this.entries.filter(isViewed), entry, this.options, ticks)
    this.focus(this.entries.indexOf(last))
  }

  /** @type {(index: number, fromAnchor: boolean) => void} */
  toggle(index, fromAnchor) {
    this.tickRange(fromAnchor ? this.anchor : index, index, !this.ticks.has(this.entries[index]))
    this.anchor = index
  }

  /** @type {(from: number, to: number, on: boolean) => void} */
  tickRange(from, to, on) {
    if (!this.options.download) return
    for (let i = Math.min(from, to); i <= Math.max(from, to); i++) {
      this.ticks.set(this.entries[i], on)
      if (this.rows[i]) this.drawTick(this.rows[i].tick, this.entries[i])
    }
    this.drawBar()
  }

  /** @param {KeyboardEvent} event */
  press(event) {
    if (event.altKey) return
    const last = this.entries.length - 1
    const columns = getComputedStyle(this.list).gridTemplateColumns.split(' ').length
    const page = columns * Math.max(1, Math.floor(innerHeight / this.rows[this.current].row.offsetHeight) - 1)
    const by = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns, PageUp: -page, PageDown: page, Home: -last, End: last }[event.key]
    if (by !== undefined) {
      const to = Math.max(0, Math.min(last, this.current + by))
      if (event.shiftKey) this.tickRange(this.current, to, true)
      this.focus(to)
    } else if (event.key === ' ' && this.options.download && event.target === this.rows[this.current].opener) this.toggle(this.current, event.shiftKey)
    else if (event.key === 'a' && (event.ctrlKey || event.metaKey)) this.tickRange(0, last, true)
    else return
    event.preventDefault()
  }

  /** @param {number} index */
  focus(index) {
    if (index >= this.rows.length) this.addRows(index)
    this.rows[index].opener.focus({ preventScroll: true })
    this.rows[index].row.scrollIntoView({ block: 'nearest' })
  }

  /** @param {number} index */
  setCurrent(index) {
    for (const i of [this.current, index]) {
      const { tick, opener } = this.rows[i]
      for (const control of [tick, opener].filter(Boolean)) control.tabIndex = i === index ? 0 : -1
    }
    this.current = index
  }
}
