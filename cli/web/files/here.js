// The computer on which the peer runs: its name, its folder, and buttons that open its files.

import { checkFile, one, post } from './api.js'
import { $, alarm, button, h, setText } from './dom.js'
import { isViewable, typeOf } from './folderview-icon.js'
import { t } from './lang.js'
import { addressOf, showFolder, showPictures } from './pictures.js'
import { among, setAlias } from './text.js'

// elsewhere is true if the web interface is open on another machine than the peer.
export const elsewhere = !/^(127\.|localhost$|\[::1\]$)/.test(location.hostname)

// here has the ID of the peer, and the folder in which it saves files.
export const here = { id: '', folder: '' }

const setAll = (selector, text) => document.querySelectorAll(selector).forEach(element => setText(element, text))

// loadHere returns when the folder is known. The status takes longer if there are many shares.
export async function loadHere() {
  one('status').then(showName, alarm)
  const settings = await one('settings')
  setFolder(settings.folder ?? '')
  $('quit-top').hidden = !settings.can_restart
  document.body.classList.toggle('desktop', !!settings.can_show)
}

function showName(now) {
  setAlias(now.peer_id, now.alias)
  $('rename').title = t.renameComputer
  $('rename').setAttribute('aria-label', t.onThing(t.renameComputer, now.alias))
  setAll('#alias, .alias', now.alias ?? '')
  if (elsewhere) setAll('.host', now.alias || location.hostname)
  setText($('own-id'), now.peer_id)
  setText($('own-data'), now.home)
}

export function setFolder(folder) {
  here.folder = folder
  setAll('.own-folder', among(folder) || t.noFolder)
}

// lastName returns the last element of a path.
export const lastName = path => path.split(/[/\\]/).filter(Boolean).pop() ?? path

/** @type {(path: string) => string} folderOf returns a path without its last element. */
export const folderOf = path => path.slice(0, path.lastIndexOf(lastName(path))).replace(/([^:])[/\\]$/, '$1')

// pathIn returns the path of a file in a directory of the peer's computer. The file's own path has slashes.
export function pathIn(dir, file) {
  const separator = dir.startsWith('/') ? '/' : '\\'
  return (dir.endsWith(separator) ? dir : dir + separator) + file.replaceAll('/', separator)
}

// revealer returns a button that shows a path in the file manager. The style sheet hides it if there is none.
export function revealer(path, label) {
  const element = button(t.showInFolder, t.onThing(t.showInFolder, label), () => post('show', { path: path() }))
  element.className = 'plain reveal'
  return element
}

/** @type {(name: string) => boolean} All browsers show these files in a tab. */
export const opensInTab = name => /\.(png|jpe?g|gif|webp|mp4|webm|txt|text|log|pdf)$/i.test(name) || typeOf(name) === 'sound'

// opener returns a link that opens a file in a new tab, or a folder in the folder view. If it is not on this
// machine, the gateway downloads it at that moment.
export function opener(thing, label) {
  const link = h('a', { class: 'button', target: '_blank', rel: 'noopener noreferrer' })
  if (thing) setTarget(link, thing, label)
  return link
}

// setTarget changes the target of an opener: content with an ID, or else a file of the peer's computer.
export function setTarget(link, /** @type {{ id?: string, path?: string, name?: string, kind?: string }} */ { id, path, name = '', kind }, label) {
  link.href = addressOf({ id, path, name })
  const needsViewer = isViewable(name) && !opensInTab(name)
  const staysOnPage = kind === 'dir' || needsViewer
  link.onclick = id && !staysOnPage ? null : event => {
    if (id && (event.ctrlKey || event.metaKey)) return
    event.preventDefault()
    if (kind === 'dir') showFolder({ id, path, name: name || label })
    else if (needsViewer) showPictures([{ id, path, name }], 0)
    else checkFile(path).then(() => open(link.href, link.target, 'noopener,noreferrer'), alarm) // the tab would show the error as JSON
  }
  const shown = kind === 'dir' || isViewable(name) || opensInTab(name) || !kind && !name.includes('.')
  link.classList.toggle('saves', !shown && !elsewhere)
  setText(link, shown ? t.open : t.download)
  link.setAttribute('aria-label', staysOnPage ? t.onThing(t.open, label) : shown ? t.openInTab(label) : t.downloadThing(label))
}
