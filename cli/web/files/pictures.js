// Gives the folder view and the rows of files their content: from shares, from this computer, and from offers.

import { all, blob, one } from './api.js'
import { $, h, show } from './dom.js'
import { fileIcon } from './folderview-icon.js'
import { folderView, listerOf } from './folderview.js'
import { showViewer } from './folderview-viewer.js'
import { folderWords, t } from './lang.js'
import { passFor } from './session.js'
import { size, visible } from './text.js'
import { said } from './words.js'

/** @import { Entry, Options } from './folderview.js' */

/**
 * @typedef {object} Thing a file or a folder
 * @property {string} [name]
 * @property {string} [kind]
 * @property {string} [id] of its content
 * @property {string} [peer] ID of a device that has this content
 * @property {string} [path] on the peer's computer
 * @property {File} [file] chosen in the browser
 */

const entriesMax = 100000
const small = { format: 'thumbnail' }

/**
 * addressOf returns the address of content with an ID, or else of a file of the peer's computer.
 * @param {Thing} thing
 * @param {Record<string, string>} [more] further parameters
 */
export function addressOf({ id, peer, path, name }, more) {
  const hash = id?.replace(/^b3:/, '')
  return hash ? `/b3/${encodeURIComponent(hash)}?` + new URLSearchParams({ ...name && { filename: name }, ...peer && { peer }, pass: passFor('b3:' + hash), ...more })
    : '/api/v1/file?' + new URLSearchParams({ path, pass: passFor('file:' + path), ...more })
}

/** @type {(thing: Thing) => HTMLElement} thumbnail returns a small picture for a row, or the icon of the type. */
export const thumbnail = thing => fileIcon(thing, () => thing.file ?? ((thing.id || thing.path) && addressOf(thing, small)))

/** @param {Omit<Options, 'words' | 'size'>} options */
export function showView(options) {
  const view = folderView({ words: folderWords, size, explain: said, ...options })
  show(visible(options.name), view)
  return view
}

/** @type {(entry: Entry, more?: Record<string, string>) => string} */
const localAddress = ({ path }, more) => addressOf({ path }, more)

/** @param {typeof localAddress} locate */
export const sourcesAt = locate => ({
  thumbnail: entry => locate(entry, small),
  picture: entry => locate(entry),
  save: entry => { h('a', { download: entry.name, href: locate(entry) }).click() },
  address: entry => entry.kind === 'dir' ? undefined : locate(entry),
})

/**
 * showPictures lets the browser try pictures or videos, one by one.
 * @param {(Thing & Entry)[]} files
 * @param {number} first index
 */
export async function showPictures(files, first) {
  const parent = document.querySelector('main').appendChild(h('div', { class: 'fv' }))
  await showViewer(parent, files, files[first], { words: folderWords, ...sourcesAt(addressOf) })
  parent.remove()
}

/**
 * showFiles shows files and folders of the peer's computer.
 * @param {string} name
 * @param {Entry[]} files
 * @param {HTMLElement} [further] button for the other files, if these are only the first ones
 */
export function showFiles(name, files, further) {
  showView({ name, list: folder => folder ? listLocal(folder.path) : files, ...sourcesAt(localAddress), actions: () => further ? [further] : [] })
  if (further) noteCut(files.length)
}

/** @type {(path: string) => Promise<Entry[]>} */
export async function listLocal(path) {
  const entries = []
  let page
  do {
    page = await one('folders', { path, files: true, limit: 1000, after: page?.next })
    entries.push(...page.entries)
  } while (page.next)
  return entries
}

/**
 * showFolder shows a folder with an ID, or else one of the peer's computer.
 * @param {Thing} thing
 * @param {(request: { what: string, name: string, include?: string[] }) => Promise<void>} [receive] lets the
 *   peer download what is ticked. Without it, the browser saves an archive.
 * @param {string} [at] network address of a device that has the folder
 */
export function showFolder({ id, peer, path, name }, receive, at) {
  if (!id) return showView({ name, list: folder => listLocal(folder?.path ?? path), ...sourcesAt(localAddress) })
  let lister
  const list = async folder => (lister ??= await loadTree(id, at))(folder)
  const locate = (entry, more) => addressOf({ id, peer, name: entry?.name ?? name }, { ...entry && { path: entry.path }, ...more })
  /** @type {Options['download']} */
  const download = async (entries, all) => {
    if (receive) {
      await receive({ what: id, name, ...describePicks(entries, all) })
      $('dialog').close()
    } else h('a', { download: true, href: locate(undefined, { format: 'zip', ...!all && { pick: entries.map(entry => entry.position).join('.') } }) }).click()
  }
  const isOnThisDisk = path && !receive && document.body.classList.contains('desktop')
  showView({ name, list, ...sourcesAt(locate), ...!isOnThisDisk && { download } })
}

/**
 * showChoice lists a folder without opening its files, and lets the user choose which of them to restore.
 * @param {string} name
 * @param {string} what the text with which a download gets the folder
 * @param {(part: { include?: string[] }) => Promise<void>} restore
 */
export function showChoice(name, what, restore) {
  let lister
  showView({
    name,
    list: async folder => (lister ??= await loadTree(what))(folder),
    downloadText: ticked => ticked ? t.restoreTicked(ticked) : t.restoreAll,
    download: (entries, all) => restore(describePicks(entries, all)),
  })
}

/**
 * loadTree returns Options.list for a folder with an ID. The position of an entry is its pick for an archive, such as 2/0.
 * @type {(id: string, at?: string) => Promise<(folder?: Entry) => Entry[]>}
 */
export async function loadTree(id, at) {
  const tree = await all('entries', { what: id, peer: at }, entriesMax + 1)
  if (tree.length > entriesMax) noteCut(entriesMax)
  const list = listerOf(tree.slice(0, entriesMax))
  return folder => list(folder).map((entry, index) => ({ ...entry, position: (folder ? folder.position + '/' : '') + index }))
}

/** @type {(shown: number) => void} */
const noteCut = shown => { $('dialog-alarm').textContent = t.onlyFirstFiles(shown) }

/**
 * describePicks returns the fields with which a download saves only some entries of a folder, each under its path.
 * @type {(entries: Entry[], all: boolean) => { include?: string[] }}
 */
export const describePicks = (entries, all) => all ? {} : { include: entries.map(patternOf) }

/** @type {(entry: Entry) => string} patternOf returns the pattern that includes only this entry of a folder. */
const patternOf = entry => '/' + entry.path.replace(/[*?[\\]/g, '\\$&')

/** @type {(id: string, path: string) => Promise<Blob>} */
export const offeredThumbnail = (id, path) => blob('inbox/file', { id, path, ...small })

const offeredPictureMax = 100e6 // bytes: the browser keeps the picture in its memory

/**
 * showOffer shows the files of an offer that waits for an answer.
 * @param {string} name
 * @param {{ id: string, count: number, items: Entry[] }} offer
 * @param {(only?: string[]) => Promise<void>} accept gets the ticked paths, or nothing for all
 */
export function showOffer(name, { id, count, items }, accept) {
  const top = count === 1 && items[0].kind === 'dir' ? { ...items[0], path: items[0].name } : undefined
  let tree
  const view = showView({
    name,
    async list(folder) {
      tree ??= await one('inbox/files', { id }).catch(error => {
        view.replaceWith(makeItemList(items, count))
        throw error
      })
      if (tree.more) noteCut(tree.files.length)
      return listerOf(tree.files)(folder ?? top)
    },
    thumbnail: entry => offeredThumbnail(id, entry.path),
    picture: (entry, signal) => entry.size > offeredPictureMax ? undefined : blob('inbox/file', { id, path: entry.path }, signal),
    async download(entries, all) {
      await accept(all ? undefined : entries.map(entry => entry.path))
      $('dialog').close()
    },
  })
  view.prepend(h('p', { class: 'quiet' }, t.pickOnce))
}

/**
 * makeItemList lists the items that came with an offer, for a sender that does not show more.
 * @param {Entry[]} items
 * @param {number} count of all items
 */
function makeItemList(items, count) {
  return h('div', {}, h('p', { role: 'status' }, t.cannotLookInside, count > items.length ? ' ' + t.onlyFirstFiles(items.length) : ''),
    h('ul', { class: 'inner' }, items.map(item => h('li', { class: 'item' }, fileIcon(item),
      h('div', { class: 'text' }, h('bdi', {}, visible(item.name)), ' ', h('span', { class: 'quiet' }, item.size ? size(item.size) : ''))))))
}
